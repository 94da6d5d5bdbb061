module example.com/app

go 1.26

require example.com/app/pool v1.0.0

replace example.com/app/pool => ./pool

require example.com/registry v1.0.0

replace example.com/registry => ./registry
