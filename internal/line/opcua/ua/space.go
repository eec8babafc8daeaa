package ua

// Session identifies a client's session. It is never used again for another.
type Session uint64

// Space is the address space of a server. Only the server's goroutine may use it, and all functions given to it run
// there: they must not block. Clients see no state between two calls of one turn.
//
// A value is nil, or a bool, uint16, int32, uint32, float64, string, time.Time, []byte, NodeID, Text or Structure, or a
// slice of one of these or of any.
type Space interface {
	// AddObject adds an object with the mandatory children of its type. The id of a child is that of its parent, a
	// slash, and its browse name.
	AddObject(Object) error
	// AddVariable adds a variable. Its status is BadNoCommunication until Set is called.
	AddVariable(Variable) error
	// AddMethod adds a method, which then needs Bind.
	AddMethod(Method) error
	// AddEventType adds a subtype of BaseEventType.
	AddEventType(id NodeID, name Name, fields []Field) error
	// Child follows a path of browse names. Use it for methods, which an object shares with its type.
	Child(parent NodeID, path ...Name) (NodeID, error)
	// Set changes a variable's value. A bad status replaces the value.
	Set(id NodeID, value any, status Status) error
	// Bind says who answers a method of one object. Other calls of that method get BadNotImplemented.
	Bind(object, method NodeID, handler Handler) error
	// Emit sends an event to the subscribers of its source, and of the objects above.
	Emit(Event) error
}

// Handler starts a call whose arguments have the declared types. It or any goroutine calls reply, once.
type Handler func(session Session, in []any, reply func(out []any, status Status))

// Object describes an object node.
type Object struct {
	ID, Parent NodeID
	Name       Name
	// Type is its type definition. Zero: BaseObjectType.
	Type NodeID
	// Component makes it a component of Parent, which otherwise organizes it.
	Component bool
	// Events lets clients subscribe to its events.
	Events bool
	// Optional are the browse names of the optional children to create, at any depth.
	Optional []string
}

// Field describes a variable, an argument, or a field of an event.
type Field struct {
	Name string
	// Like is a value of its type. A slice that is not empty also fixes the length.
	Like        any
	Description string
}

// Variable describes a variable node. Its browse name is in the namespace of its id.
type Variable struct {
	ID, Parent NodeID
	Field
	// Read, if not nil, gives each session a value of its own, and Set does not apply.
	Read func(Session) (any, Status)
	// Write, if not nil, makes it writable. It needs Read. The value has the declared type. It is nil if the
	// server has refused it, or if one Write request has different values for the variable.
	Write func(Session, any) Status
	// Order sorts the values of one Write request: the lowest is written first.
	Order int
}

// Method describes a method node. Its browse name is in the namespace of its id.
type Method struct {
	ID, Parent        NodeID
	Name, Description string
	In, Out           []Field
}

// Event is one occurrence of an event type.
type Event struct {
	Type, Source NodeID
	SourceName   string
	Message      string
	// Severity is 1 to 1000.
	Severity uint16
	// Fields are values by browse name. Only the mandatory fields of the type exist, and those named here.
	// "ToState/Id" names a property of a field.
	Fields map[Name]any
}

// Guard decides who may connect, and what a session may see. Its methods run on the server's goroutine.
type Guard interface {
	// CheckCertificate judges a client's certificate chain, in DER.
	CheckCertificate(chain []byte) Status
	// LogIn starts to check a user, whose name and password are empty if anonymous. It or any goroutine calls done,
	// once. The client waits meanwhile. A session may log in again.
	LogIn(session Session, name, password string, done func(Status))
	// LogOut says that a session has ended.
	LogOut(Session)
	// MaySee reports whether a session may browse and read a node, and get its events.
	MaySee(Session, NodeID) bool
	// Describe returns the name of a session's user, and whether the session gave a station its last command.
	Describe(Session) (user string, controls bool)
	// Evicted says that a caller has lost one of the sessions that it held, to make room for a new one.
	Evicted(caller string, occupied int)
}

// Server is a running server.
type Server interface {
	Space
	// Do runs f on the server's goroutine, after those given before. Any goroutine may call it, and it does not wait.
	Do(f func())
	// CloseSession ends a session. Only the server's goroutine may call it.
	CloseSession(Session)
}
