package needs

import (
	"cmp"
	"maps"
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
}

var knownServers = []serverInfo{
	{Postgres, 5432, []string{
		"jackc/pgx", "lib/pq", "driver/postgres", "dialects/postgres", "go-pg/pg", "driver/pgdriver", "database/postgres", "database/pgx", "adapter/postgresql",
	}, "POSTGRES POSTGRESQL PG PSQL PGSQL PGHOST PGPORT PGUSER PGPASSWORD PGDATABASE", "postgres postgresql pgx pgx5"},
	{MySQL, 3306, []string{"go-sql-driver/mysql", "driver/mysql", "dialects/mysql", "database/mysql", "adapter/mysql", "drivers/mysql"},
		"MYSQL MARIADB", "mysql mariadb"},
	{Redis, 6379, []string{
		"go-redis/", "/go-redis", "/redigo", "redis/rueidis", "valkey-io/", "hibiken/asynq", "storage/redis", "sessions/redis", "/redisstore", "/redistore", "stores/redis", "mediocregopher/radix", "gopkg.in/redis",
	}, "REDIS VALKEY", "redis rediss valkey"},
	{Kafka, 9092, []string{"segmentio/kafka-go", "/sarama", "twmb/franz-go", "confluent-kafka-go", "watermill-kafka"}, "KAFKA REDPANDA", "kafka"},
	{S3, 9000, []string{"minio/minio-go", "/service/s3", "blob/s3blob"}, "S3 MINIO AWS R2", "s3"},
	{NATS, 4222, []string{"nats-io/nats.go", "nats-io/go-nats", "watermill-nats"}, "NATS", "nats"},
	{"mongodb", 27017, []string{"mongo-driver/mongo", "mongo-driver/v2/mongo", "/mgo", "qiniu/qmgo", "kamva/mgm"}, "MONGO MONGODB", "mongodb mongodb+srv"},
	{"rabbitmq", 5672, []string{"/amqp", "go-rabbitmq", "watermill-amqp"}, "RABBITMQ RABBIT AMQP RMQ", "amqp amqps"},
	{"elasticsearch", 9200, []string{"go-elasticsearch", "olivere/elastic", "opensearch-go"}, "ELASTICSEARCH ELASTIC OPENSEARCH ES", ""},
	{"cassandra", 9042, []string{"/gocql", "cassandra-gocql"}, "CASSANDRA SCYLLA", ""},
	{"clickhouse", 9000, []string{"clickhouse-go", "driver/clickhouse"}, "CLICKHOUSE", "clickhouse"},
	{"sqlserver", 1433, []string{"go-mssqldb", "driver/sqlserver"}, "MSSQL SQLSERVER", "sqlserver"},
	{"memcached", 11211, []string{"gomemcache"}, "MEMCACHED MEMCACHE", ""},
	{"etcd", 2379, []string{"etcd/client"}, "ETCD", ""},
	{"neo4j", 7687, []string{"neo4j-go-driver"}, "NEO4J", "neo4j"},
	{"vault", 8200, []string{"hashicorp/vault"}, "VAULT", ""},
	{"dynamodb", 8000, []string{"/service/dynamodb"}, "DYNAMODB DYNAMO", ""},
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
	for _, k := range knownServers {
		if path := f.src.findImport(k.imports...); path != "" {
			f.Servers = append(f.Servers, Server{Kind: k.Kind, Import: path, Ports: []int{k.port}})
		}
	}
}

// serverOfKind returns the program's server of kind k, or nil if the program imports no client for it.
func (f *requirementsFinder) serverOfKind(k ServerKind) *Server {
	if i := slices.IndexFunc(f.Servers, func(s Server) bool { return s.Kind == k }); i >= 0 {
		return &f.Servers[i]
	}
	return nil
}

// serverKindForSetting returns the kind of server that the named setting is for, or "".
func (f *requirementsFinder) serverKindForSetting(name string) ServerKind {
	words := splitSettingName(name)
	switch i := slices.IndexFunc(knownServers, func(k serverInfo) bool { return words.hasAnyOf(k.words) }); {
	case i >= 0:
		return knownServers[i].Kind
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
	switch i := slices.IndexFunc(knownServers, func(k serverInfo) bool { return isURL && slices.Contains(strings.Fields(k.schemes), scheme) }); {
	case i >= 0:
		return knownServers[i].Kind
	case strings.Contains(value, "@tcp("):
		return MySQL
	case postgresPairs.MatchString(value):
		return Postgres
	case sqliteFile.MatchString(value):
		return sqlite
	}
	return ""
}

// chooseDatabase decides which database the program will use, and which servers are optional. A driver's name in a
// setting takes precedence over an address, and that over an import.
func (f *requirementsFinder) chooseDatabase(settings []Setting) {
	var named, addressed []ServerKind
	for _, s := range slices.Concat(settings, f.configEntries, f.defaults()) {
		if addressed = append(addressed, serverKindForAddress(s.Value)); splitSettingName(s.Name).hasAnyOf("DRIVER DIALECT TYPE ENGINE BACKEND STORAGE") {
			named = append(named, serverKindForAddress(strings.ToLower(s.Value)+"://"))
		}
	}
	embedded := f.src.findImport(embeddedStores...) != ""
	for _, k := range slices.Concat(named, addressed, []ServerKind{sqlite}, databases) {
		if k == sqlite && embedded || slices.Contains(databases, k) && f.serverOfKind(k) != nil {
			f.database = cmp.Or(f.database, k)
		}
	}
	for i, s := range f.Servers {
		f.Servers[i].Optional = s.Kind != f.database && (embedded || slices.Contains(databases, s.Kind))
	}
}

var portInAddress = regexp.MustCompile(`(?:[\w\]]:|^:?|\bport=)(\d{2,5})(?:$|[/,)?; ])`)

// defaults returns the default values of the program's variables.
func (f *requirementsFinder) defaults() (all []Setting) {
	for _, name := range slices.Sorted(maps.Keys(f.vars)) {
		all = append(all, Setting{Name: name, Value: f.vars[name].fallback})
	}
	return all
}

// findServerPorts adds to each server the ports that the settings and the source mention for it.
func (f *requirementsFinder) findServerPorts() {
	all := slices.Concat(f.Env, f.configEntries, f.defaults())
	for _, text := range f.src.stringLiterals {
		all = append(all, Setting{Value: text})
	}
	for _, s := range all {
		server := f.serverOfKind(cmp.Or(serverKindForAddress(s.Value), f.serverKindForSetting(s.Name)))
		if server == nil || !nameMatches(s.Name, portName) && !strings.ContainsAny(s.Value, ":=") {
			continue
		}
		for _, m := range portInAddress.FindAllStringSubmatch(s.Value, -1) {
			port, _ := strconv.Atoi(m[1]) // at most five digits
			if port > 0 && !slices.ContainsFunc(f.Servers, func(other Server) bool { return slices.Contains(other.Ports, port) }) {
				server.Ports = append(server.Ports, port)
			}
		}
	}
}
