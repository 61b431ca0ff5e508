module hopwire/tools/site

go 1.26.0
