module hopwire/tools/zip

go 1.27.0
