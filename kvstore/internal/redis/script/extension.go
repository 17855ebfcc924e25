package script

import "github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"

// The extensions are the libraries that Redis adds to Lua: bit, struct, cmsgpack and cjson. Like
// those of the sandbox, they charge memory before they take it, and count their steps.

// maxDepth limits the nesting of JSON, and of what cmsgpack unpacks.
const maxDepth = 1000

// InstallExtensions adds the libraries to a machine. It must precede the first run.
func InstallExtensions(m *sandbox.Machine) {
	m.Install("bit", bitLibrary())
	m.Install("struct", sandbox.Library{"pack": packStruct, "unpack": unpackStruct, "size": sizeOfStruct})
	m.Install("cmsgpack", sandbox.Library{"pack": packMessage, "unpack": unpackMessage})
	cjson := m.Install("cjson", sandbox.Library{"encode": encodeJSON, "decode": decodeJSON})
	m.Set(cjson, sandbox.String("null"), sandbox.Null{})
}
