package project

import (
	"regexp"
	"slices"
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

// SQLite is the ServerKind that represents SQLite or any other embedded database when deciding which database the
// program uses. It needs no server.
const SQLite ServerKind = "sqlite"

// EmbeddedStores lists parts of the import paths of embedded databases, and Databases the servers that can replace one.
var (
	EmbeddedStores = []string{"sqlite", "/bbolt", "boltdb/bolt", "/badger", "cockroachdb/pebble", "goleveldb", "buntdb", "asdine/storm", "nutsdb"}
	Databases      = []ServerKind{Postgres, MySQL, "mongodb", "sqlserver"}
)

func (k ServerKind) serverInfo() serverInfo {
	return knownServers[slices.IndexFunc(knownServers, func(known serverInfo) bool { return known.Kind == k })]
}

// Port returns the default port of a kind of server.
func (k ServerKind) Port() int { return k.serverInfo().port }

// Words returns the space-separated words that mark the settings of a kind of server.
func (k ServerKind) Words() string { return k.serverInfo().words }

// Servers returns the servers for which the program imports a client.
func (s *Source) Servers() (all []Server) {
	for _, k := range knownServers {
		if path := s.FindImport(k.imports...); path != "" {
			all = append(all, Server{Kind: k.Kind, Import: path, Ports: []int{k.port}})
		}
	}
	return all
}

// ServerOfKind returns the program's server of kind k, or nil if the program imports no client for it.
func (r *Requirements) ServerOfKind(k ServerKind) *Server {
	if i := slices.IndexFunc(r.Servers, func(s Server) bool { return s.Kind == k }); i >= 0 {
		return &r.Servers[i]
	}
	return nil
}

// ServerKindForSetting returns the kind of server that the named setting is for, or "".
func (r *Requirements) ServerKindForSetting(name string) ServerKind {
	words := Words(name)
	switch i := slices.IndexFunc(knownServers, func(k serverInfo) bool { return words.HasAnyOf(k.words) }); {
	case i >= 0:
		return knownServers[i].Kind
	case words.HasAnyOf("SQLITE"):
		return SQLite
	case words.HasAnyOf("SENTRY SMTP MAIL EMAIL"):
	case words.HasAnyOf("DB DATABASE DSN SQL DBHOST DBPORT DBUSER DBNAME DBPASS DBURL DBSTRING DATASOURCE CONN CONNECTION"):
		return r.Database
	case words.HasAnyOf("CACHE") && r.ServerOfKind(Redis) != nil:
		return Redis
	case words.HasAnyOf("BROKER BROKERS") && r.ServerOfKind(Kafka) != nil:
		return Kafka
	}
	return ""
}

var (
	postgresPairs = regexp.MustCompile(`\b(dbname|sslmode)=|\bhost=.* (port|user)=`)
	sqliteFile    = regexp.MustCompile(`^(file|sqlite3?):|\.(db|sqlite3?)(\?|$)|:memory:`)
)

// ServerKindForAddress returns the kind of server that an address refers to, or "".
func ServerKindForAddress(value string) ServerKind {
	scheme, _, isURL := strings.Cut(value, "://")
	switch i := slices.IndexFunc(knownServers, func(k serverInfo) bool { return isURL && slices.Contains(strings.Fields(k.schemes), scheme) }); {
	case i >= 0:
		return knownServers[i].Kind
	case strings.Contains(value, "@tcp("):
		return MySQL
	case postgresPairs.MatchString(value):
		return Postgres
	case sqliteFile.MatchString(value):
		return SQLite
	}
	return ""
}
