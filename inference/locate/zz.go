package locate
import ("os";"strconv")
func tune(k string,d float64)float64{s:=os.Getenv(k);if s==""{return d};v,_:=strconv.ParseFloat(s,64);return v}
