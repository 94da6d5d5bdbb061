# The simulator's image, for distributed sweeps. Build it with "make simulate-image".
FROM scratch
COPY simulate /simulate
USER 65532:65532
ENTRYPOINT ["/simulate"]
