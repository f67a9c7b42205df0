package op

// The kinds of Op for restoring a backup.
const (
	KindLoadCIB Kind = "loadcib"
	KindLoadPVE Kind = "loadpve"
)

var restoreKinds = table{
	KindLoadCIB: {file: "restore.sh", limit: moveLimit},
	KindLoadPVE: {file: "restore.sh", limit: 3 * pveLimit, flags: StopsPmxcfs},
}

// LoadCIB replaces a directory by one that has only the content with this hash, as cib.xml.
func LoadCIB(directory, hash string) Op { return Op{Kind: KindLoadCIB, Path: directory, Blob: hash} }

// LoadPVE stops pmxcfs, keeps its database as SwitchPmxcfs does, and makes a new one of the files in the content with this hash.
// For each file, that has the name and the text in base64, both followed by NUL. The name of a directory ends with a slash.
func LoadPVE(hash string) Op { return Op{Kind: KindLoadPVE, Blob: hash} }
