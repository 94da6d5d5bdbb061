module example.com/guessed

go 1.27.0
