package server

import (
	"net/http"

	"github.com/assay-vision/assay/internal/server/transport"
)

// routeFirstAdmin adds the routes of the one-time link that creates the first account.
func (w *wiring) routeFirstAdmin(mux *router) {
	first := w.deps.FirstAdmin
	errs := w.Errors
	mux.HandleFunc("GET /v1/first-admin", func(w http.ResponseWriter, _ *http.Request) {
		transport.WriteJSON(w, http.StatusOK, map[string]bool{"needed": first.Open()})
	})
	mux.HandleFunc("POST /v1/first-admin", func(w http.ResponseWriter, r *http.Request) {
		var body struct {
			Token    string `json:"token"`
			Name     string `json:"name"`
			Password string `json:"password"`
		}
		err := readLogin(w, r, &body, "token, name and password")
		if err == nil {
			err = first.Create(r.Context(), body.Token, body.Name, body.Password)
		}
		if err != nil {
			errs.WriteHTTP(w, r, err)
			return
		}
		transport.WriteJSON(w, http.StatusOK, struct{}{})
	})
}
