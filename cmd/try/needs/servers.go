package needs

import (
	"cmp"
	"go/ast"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A serverInfo describes how to recognize a kind of server in imports, setting names and addresses.
type serverInfo struct {
	Kind    ServerKind
	port    int
	imports []string // parts of import paths
	words   string   // words in the names of its settings
	schemes string   // its URL schemes
	nearby  string   // a pattern for common alternatives to the default port
}

var knownServers = []serverInfo{
	{Postgres, 5432, []string{
		"jackc/pgx", "lib/pq", "driver/postgres", "dialects/postgres", "go-pg/pg", "driver/pgdriver", "database/postgres", "database/pgx", "adapter/postgresql",
	}, "POSTGRES POSTGRESQL PG PSQL PGSQL PGHOST PGPORT PGUSER PGPASSWORD PGDATABASE", "postgres postgresql pgx pgx5", `543[3-9]|[1-5]5432|6432|5432\d`},
	{MySQL, 3306, []string{"go-sql-driver/mysql", "driver/mysql", "dialects/mysql", "database/mysql", "adapter/mysql", "drivers/mysql"},
		"MYSQL MARIADB", "mysql mariadb", `330[7-9]|[1-5]3306|3306\d`},
	{Redis, 6379, []string{
		"go-redis/", "/go-redis", "/redigo", "redis/rueidis", "valkey-io/", "hibiken/asynq", "storage/redis", "sessions/redis", "/redisstore", "/redistore", "stores/redis", "mediocregopher/radix", "gopkg.in/redis",
	}, "REDIS VALKEY", "redis rediss valkey", `638\d|[1-5]6379|6379\d`},
	{Kafka, 9092, []string{"segmentio/kafka-go", "/sarama", "twmb/franz-go", "confluent-kafka-go", "watermill-kafka"}, "KAFKA REDPANDA", "kafka", `909[34]|[1-3]9092`},
	{S3, 9000, []string{"minio/minio-go", "/service/s3", "blob/s3blob"}, "S3 MINIO AWS R2", "s3", `4566`},
	{NATS, 4222, []string{"nats-io/nats.go", "nats-io/go-nats", "watermill-nats"}, "NATS", "nats", `422[3-5]|14222`},
	{"mongodb", 27017, []string{"mongo-driver/mongo", "mongo-driver/v2/mongo", "/mgo", "qiniu/qmgo", "kamva/mgm"}, "MONGO MONGODB", "mongodb mongodb+srv", `2701[89]`},
	{"rabbitmq", 5672, []string{"/amqp", "go-rabbitmq", "watermill-amqp"}, "RABBITMQ RABBIT AMQP RMQ", "amqp amqps", `5673`},
	{"elasticsearch", 9200, []string{"go-elasticsearch", "olivere/elastic", "opensearch-go"}, "ELASTICSEARCH ELASTIC OPENSEARCH ES", "", `9201`},
	{"cassandra", 9042, []string{"/gocql", "cassandra-gocql"}, "CASSANDRA SCYLLA", "", `9043`},
	{"clickhouse", 9000, []string{"clickhouse-go", "driver/clickhouse"}, "CLICKHOUSE", "clickhouse", `8123`},
	{"sqlserver", 1433, []string{"go-mssqldb", "driver/sqlserver"}, "MSSQL SQLSERVER", "sqlserver", `1434`},
	{"memcached", 11211, []string{"gomemcache"}, "MEMCACHED MEMCACHE", "", `11212`},
	{"etcd", 2379, []string{"etcd/client"}, "ETCD", "", `[12]2379`},
	{"neo4j", 7687, []string{"neo4j-go-driver"}, "NEO4J", "neo4j", `7688`},
	{"vault", 8200, []string{"hashicorp/vault"}, "VAULT", "", `8201`},
	{"dynamodb", 8000, []string{"/service/dynamodb"}, "DYNAMODB DYNAMO", "", `8001`},
}

// sqlite is the ServerKind that represents SQLite or any other embedded database when deciding which database the
// program uses. It needs no server.
const sqlite ServerKind = "sqlite"

var (
	embeddedStores = []string{"sqlite", "/bbolt", "boltdb/bolt", "/badger", "cockroachdb/pebble", "goleveldb", "buntdb", "asdine/storm", "nutsdb"}
	databases      = []ServerKind{Postgres, MySQL, "mongodb", "sqlserver"}
)

func (k ServerKind) serverInfo() serverInfo {
	return knownServers[slices.IndexFunc(knownServers, func(known serverInfo) bool { return known.Kind == k })]
}

func (f *requirementsFinder) findServers() {
	f.embedded = f.src.findImport(embeddedStores...) != ""
	for _, k := range knownServers {
		if path := f.src.findImport(k.imports...); path != "" {
			f.Servers = append(f.Servers, Server{Kind: k.Kind, Import: path, Ports: []int{k.port}})
		}
	}
}

// serverOfKind returns the program's server of kind k, or nil if the program imports no client for it.
func (f *requirementsFinder) serverOfKind(k ServerKind) *Server {
	for i := range f.Servers {
		if f.Servers[i].Kind == k {
			return &f.Servers[i]
		}
	}
	return nil
}

// serverKindForSetting returns the kind of server that the named setting is for, or "".
func (f *requirementsFinder) serverKindForSetting(name string) ServerKind {
	words := splitSettingName(name)
	for _, k := range knownServers {
		if words.hasAnyOf(k.words) {
			return k.Kind
		}
	}
	switch {
	case words.hasAnyOf("SQLITE"):
		return sqlite
	case words.hasAnyOf("SENTRY SMTP MAIL EMAIL"):
	case words.hasAnyOf("DB DATABASE DSN SQL DBHOST DBPORT DBUSER DBNAME DBPASS DBURL DBSTRING DATASOURCE CONN CONNECTION"):
		return f.database
	case words.hasAnyOf("CACHE") && f.serverOfKind(Redis) != nil:
		return Redis
	case words.hasAnyOf("BROKER BROKERS") && f.serverOfKind(Kafka) != nil:
		return Kafka
	}
	return ""
}

var (
	postgresPairs = regexp.MustCompile(`\b(dbname|sslmode)=|\bhost=.* (port|user)=`)
	sqliteFile    = regexp.MustCompile(`^(file|sqlite3?):|\.(db|sqlite3?)(\?|$)|:memory:`)
)

// serverKindForAddress returns the kind of server that an address refers to, or "".
func serverKindForAddress(value string) ServerKind {
	scheme, _, isURL := strings.Cut(value, "://")
	for _, k := range knownServers {
		if isURL && slices.Contains(strings.Fields(k.schemes), scheme) {
			return k.Kind
		}
	}
	switch {
	case strings.Contains(value, "@tcp("):
		return MySQL
	case postgresPairs.MatchString(value):
		return Postgres
	case sqliteFile.MatchString(value):
		return sqlite
	}
	return ""
}

// databaseSelectedBy returns the database that a setting selects, or "". The result "sure" is true if the value is a
// driver name, and false if the database was inferred from an address.
func databaseSelectedBy(name, value string) (k ServerKind, sure bool) {
	words := splitSettingName(name)
	if words.hasAnyOf("TEST") {
		return "", false
	}
	if words.hasAnyOf("DRIVER DIALECT TYPE ENGINE BACKEND ADAPTER CONNECTION PROVIDER STORAGE STORE DB DATABASE") && !words.hasAnyOf("HOST USER USERNAME NAME PASSWORD PASS CACHE SESSION POSTGRES MYSQL") {
		switch value = strings.ToLower(value); value {
		case "postgres", "postgresql", "pgx", "pg":
			return Postgres, true
		case "mysql", "mariadb":
			return MySQL, true
		case "sqlite", "sqlite3", "bolt", "boltdb", "badger":
			return sqlite, true
		}
	}
	if k := serverKindForAddress(value); k == sqlite || slices.Contains(databases, k) {
		return k, false
	}
	return "", false
}

// chooseDatabase decides which database the program will use, and which servers are optional.
func (f *requirementsFinder) chooseDatabase(settings []Setting) {
	settings = slices.Clone(settings)
	for _, c := range f.configs {
		for _, e := range c.entries {
			settings = append(settings, Setting{Name: e.name, Value: e.value})
		}
	}
	for _, v := range f.vars.all {
		settings = append(settings, Setting{Name: v.name, Value: v.fallback})
	}
	var byDriver, byAddress, first ServerKind
	for _, s := range settings {
		switch k, sure := databaseSelectedBy(s.Name, s.Value); {
		case f.serverOfKind(k) == nil && (k != sqlite || !f.embedded):
		case sure || s.From == Given:
			byDriver = cmp.Or(byDriver, k)
		default:
			byAddress = cmp.Or(byAddress, k)
		}
	}
	if f.embedded {
		first = sqlite
	}
	for _, k := range databases {
		if f.serverOfKind(k) != nil {
			first = cmp.Or(first, k)
		}
	}
	f.database = cmp.Or(byDriver, byAddress, first)
	for i, s := range f.Servers {
		rival := slices.Contains(databases, s.Kind) && (byDriver != "" || byAddress != "" && s.Kind != "mongodb" && byAddress != "mongodb")
		chosen := slices.ContainsFunc(settings, func(o Setting) bool {
			return strings.EqualFold(o.Value, string(s.Kind)) && splitSettingName(o.Name).hasAnyOf("DRIVER TYPE BACKEND ADAPTER PROVIDER STORAGE STORE BROKER")
		})
		f.Servers[i].Optional = s.Kind != f.database && (rival || f.embedded && !chosen)
	}
}

var portInAddress = regexp.MustCompile(`(?:[\w\]]:|^:|\bport=)(\d{2,5})(?:$|[/,)?; ])`)

// findServerPorts adds to each server the ports that are mentioned for it in the settings, the configuration files, the
// arguments and the source.
func (f *requirementsFinder) findServerPorts() {
	for _, s := range slices.Concat(f.Env, f.Spare) {
		f.addPortsFromSetting(s.Name, s.Value)
	}
	for _, c := range f.configs {
		for _, e := range c.entries {
			f.addPortsFromSetting(e.name, e.value)
		}
	}
	for _, v := range f.vars.all {
		f.addPortsFromSetting(v.name, v.fallback)
	}
	for _, fl := range findFlags(f.src, f.uses) {
		f.addPortsFromSetting(fl.name, fl.fallback)
	}
	for _, text := range slices.Concat(f.src.stringLiterals, slices.Concat(f.Args...)) {
		f.addPortsFromSetting("", text)
	}
	nearby := map[ServerKind]*regexp.Regexp{}
	for _, s := range f.Servers {
		nearby[s.Kind] = regexp.MustCompile(`^"?(?:[\w.-]+:)?(` + s.Kind.serverInfo().nearby + `)"?$`)
	}
	f.src.inspect(func(n ast.Node, _ []ast.Node) {
		if lit, ok := n.(*ast.BasicLit); ok && len(lit.Value) < 60 {
			for _, s := range f.Servers {
				if m := nearby[s.Kind].FindStringSubmatch(lit.Value); m != nil {
					f.addServerPort(s.Kind, m[1])
				}
			}
		}
	})
}

func (f *requirementsFinder) addPortsFromSetting(name, value string) {
	k, role := serverKindForAddress(value), valueKindFromSettingName(name)
	if k == "" && (role == rolePort || role == roleAddress || role == roleURL || role == roleHost) {
		k = f.serverKindForSetting(name)
	}
	if role == rolePort {
		f.addServerPort(k, value)
	}
	if at := strings.LastIndex(value, "@"); at >= 0 && !strings.Contains(value, " ") {
		value = value[at:] // a password may look like a port
	}
	for _, m := range portInAddress.FindAllStringSubmatch(value, -1) {
		f.addServerPort(k, m[1])
	}
}

// addServerPort assigns a port to the server of kind k, unless some server already has that port.
func (f *requirementsFinder) addServerPort(k ServerKind, text string) {
	s := f.serverOfKind(k)
	n, err := strconv.Atoi(text)
	taken := slices.ContainsFunc(f.Servers, func(s Server) bool { return slices.Contains(s.Ports, n) })
	if s != nil && err == nil && n > 0 && n < 1<<16 && !taken {
		s.Ports = append(s.Ports, n)
	}
}
