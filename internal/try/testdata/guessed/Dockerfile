FROM golang
WORKDIR /app
COPY . .
RUN go build -o /guessed . && mkdir -p /var/lib/guessed
CMD ["/guessed", "-role", "front", "-password", "CANARYimage"]
