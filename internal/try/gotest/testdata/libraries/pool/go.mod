module example.com/app/pool

go 1.26
