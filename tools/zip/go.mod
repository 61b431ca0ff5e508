module hopwire/tools/zip

go 1.26.0
