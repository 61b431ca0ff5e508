// Command image writes a container image that docker load and podman load accept. Its files are
// those of a directory, and its settings those of a Dockerfile's last stage. The same input and
// SOURCE_DATE_EPOCH give the same bytes.
package main

import (
	"archive/tar"
	"bytes"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

var (
	dockerfile = flag.String("dockerfile", "Dockerfile", "the `file` with the image's settings")
	root       = flag.String("root", "", "the `directory` with the image's files")
	arch       = flag.String("arch", "amd64", "amd64, arm64 or arm")
	tag        = flag.String("tag", "", "the image's `name:tag`")
	out        = flag.String("out", "", "the `file` to write")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

func run() error {
	seconds, err := strconv.ParseInt(os.Getenv("SOURCE_DATE_EPOCH"), 10, 64)
	if err != nil {
		return fmt.Errorf("SOURCE_DATE_EPOCH: %w", err)
	}
	created := v1.Time{Time: time.Unix(seconds, 0).UTC()}
	reference, err := name.NewTag(*tag)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(*dockerfile)
	if err != nil {
		return err
	}
	config := &v1.ConfigFile{OS: "linux", Architecture: *arch, Created: created,
		RootFS: v1.RootFS{Type: "layers"}}
	if *arch == "arm" {
		config.Variant = "v7"
	}
	if config.Config, err = lastStage(string(text)); err != nil {
		return fmt.Errorf("%s: %w", *dockerfile, err)
	}
	layer, err := layerOf(os.DirFS(*root), created.Time)
	if err != nil {
		return fmt.Errorf("%s: %w", *root, err)
	}
	image, err := mutate.ConfigFile(empty.Image, config)
	if err == nil {
		image, err = mutate.Append(image, mutate.Addendum{Layer: layer,
			History: v1.History{Created: created, CreatedBy: "make dist"}})
	}
	if err != nil {
		return err
	}
	return tarball.WriteToFile(*out, reference, image)
}

// layerOf packs files in the order of their names, with root as their owner and one time.
func layerOf(files fs.FS, modified time.Time) (v1.Layer, error) {
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	err := fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		h := &tar.Header{Name: path, Mode: int64(info.Mode().Perm()), ModTime: modified}
		if info.Mode()&fs.ModeSticky != 0 {
			h.Mode |= 0o1000
		}
		if entry.IsDir() {
			h.Name, h.Typeflag = path+"/", tar.TypeDir
			return w.WriteHeader(h)
		}
		data, err := fs.ReadFile(files, path)
		if err != nil {
			return err
		}
		h.Size = int64(len(data))
		if err := w.WriteHeader(h); err != nil {
			return err
		}
		_, err = w.Write(data)
		return err
	})
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, err
	}
	return tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(packed.Bytes())), nil
	}, tarball.WithCompressedCaching)
}
