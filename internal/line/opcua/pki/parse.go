package pki

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"slices"
	"unicode/utf8"
)

var oidSubjectAltName = asn1.ObjectIdentifier{2, 5, 29, 17}

// outline finds the names in a certificate, RFC 5280, 4.1. Its raw values share the bytes that it was read from.
type outline struct {
	Signed struct {
		Raw     asn1.RawContent
		Version int `asn1:"optional,explicit,default:0,tag:0"`

		Serial, Algorithm, Issuer, Validity, Subject, Key asn1.RawValue

		Extensions []struct {
			ID       asn1.ObjectIdentifier
			Critical bool `asn1:"optional"`
			Value    asn1.RawValue
		} `asn1:"optional,explicit,tag:3"`
	}
}

// parseChain reads one or more certificates in DER.
func parseChain(der []byte) (chain []*x509.Certificate, err error) {
	for len(der) > 0 || chain == nil {
		var first asn1.RawValue
		if der, err = asn1.Unmarshal(der, &first); err != nil {
			return nil, err
		}
		certificate, err := parse(first.FullBytes)
		if err != nil {
			return nil, err
		}
		chain = append(chain, certificate)
	}
	return chain, nil
}

// parse is x509.ParseCertificate, but like OpenSSL it allows any character in a name. Makers' tools write PLC_1 as a
// PrintableString, and a Chinese host name into a URI. It parses a mended copy, and puts the original bytes back, so
// thumbprints and signatures are those of the original.
func parse(der []byte) (*x509.Certificate, error) {
	c, errStrict := x509.ParseCertificate(der)
	if errStrict == nil {
		return c, nil
	}
	mended := bytes.Clone(der)
	var original, names outline
	_, errOriginal := asn1.Unmarshal(der, &original)
	_, errCopy := asn1.Unmarshal(mended, &names)
	if errors.Join(errOriginal, errCopy) != nil {
		return nil, errStrict
	}
	retagStrings(names.Signed.Issuer)
	retagStrings(names.Signed.Subject)
	c, err := x509.ParseCertificate(mended)
	if err != nil {
		names.blankAltNames()
		if c, err = x509.ParseCertificate(mended); err != nil {
			return nil, err
		}
		// A CA's name constraints cannot be checked now. This fails Verify, so it must be trusted by itself.
		c.UnhandledCriticalExtensions = append(c.UnhandledCriticalExtensions, oidSubjectAltName)
	}
	c.Raw = der
	c.RawTBSCertificate = original.Signed.Raw
	c.RawIssuer = original.Signed.Issuer.FullBytes
	c.RawSubject = original.Signed.Subject.FullBytes
	return c, nil
}

// retagStrings gives the strings of a distinguished name a type that allows their bytes.
func retagStrings(name asn1.RawValue) {
	restricted := []byte{asn1.TagPrintableString, asn1.TagIA5String, asn1.TagNumericString, asn1.TagUTF8String}
	for _, value := range children(children(children(name)...)...) {
		if tag := &value.FullBytes[0]; slices.Contains(restricted, *tag) {
			*tag = asn1.TagUTF8String
			if !utf8.Valid(value.Bytes) {
				*tag = asn1.TagT61String
			}
		}
	}
}

// blankAltNames overwrites the subject's alternative names. It keeps their kinds, because a URI marks a client.
func (o outline) blankAltNames() {
	for _, extension := range o.Signed.Extensions {
		if extension.ID.Equal(oidSubjectAltName) {
			for _, name := range children(children(extension.Value)...) {
				copy(name.Bytes, bytes.Repeat([]byte("x"), len(name.Bytes)))
			}
		}
	}
}

// children returns the elements within values. What is malformed is left for x509 to refuse.
func children(values ...asn1.RawValue) (all []asn1.RawValue) {
	for _, value := range values {
		var child asn1.RawValue
		for rest, err := asn1.Unmarshal(value.Bytes, &child); err == nil; rest, err = asn1.Unmarshal(rest, &child) {
			all = append(all, child)
		}
	}
	return all
}
