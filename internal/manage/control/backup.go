package control

import (
	"context"
	"io"
	"net/http"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// backupStall is how long a client may leave a backup unread. Meanwhile no space is freed.
const backupStall = 5 * time.Minute

// backupResponse is the body of the response to POST /backup.
type backupResponse struct {
	w     http.ResponseWriter
	begun bool
}

// Write implements io.Writer.
func (b *backupResponse) Write(p []byte) (int, error) {
	if !b.begun {
		b.begun = true
		b.w.Header().Set("Content-Type", "application/octet-stream")
	}
	// The HTTP port has a deadline of its own.
	_ = http.NewResponseController(b.w).SetWriteDeadline(time.Now().Add(backupStall))
	return b.w.Write(p)
}

func serveBackup(ops operate.Operations, w http.ResponseWriter, r *http.Request) {
	body := &backupResponse{w: w}
	if err := ops.Backup(r.Context(), body); err != nil && !body.begun {
		reply(w, nil, err) // a later error is part of the stream
	}
}

// Backup implements operate.Operations. It has no timeout of its own. Only the stream itself shows
// whether it is complete, so the caller must verify it.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	body, err := c.send(ctx, http.MethodPost, "/backup", nil)
	if err != nil {
		return err
	}
	defer body.Close()
	if _, err := io.Copy(w, body); err != nil {
		return message.Errorf(message.Unavailable, "broker %s stopped sending the backup: %w", c.Name,
			err)
	}
	return nil
}
