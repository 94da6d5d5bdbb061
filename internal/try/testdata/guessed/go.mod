module example.com/guessed

go 1.26.0
