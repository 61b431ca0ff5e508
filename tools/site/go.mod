module hopwire/tools/site

go 1.27.0
