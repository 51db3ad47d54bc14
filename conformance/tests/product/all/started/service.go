// A small emulator in the manner of those written in Go: a log of versions, a token that expires by time.Since, a reaper on a
// ticker, and a server with time-outs. With -drop-base, it forgets the version that was current at the start of its window.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"net/http"
	"sort"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

type object = map[string]any

// A version without an item is a deletion.
type version struct {
	at   time.Time
	item object
}

type table struct {
	description object
	versions    map[string][]version
	recovery    time.Time
	period      time.Duration
	expiry      string
}

// The members of all requests.
type input struct {
	TableName, SourceTableName, TargetTableName, ClientRequestToken string
	KeySchema, AttributeDefinitions                                 any
	Item, Key, ExpressionAttributeValues                            object
	RestoreDateTime                                                 float64
	UseLatestRestorableTime                                         bool
	TransactItems                                                   []struct{ Update input }
	TimeToLiveSpecification                                         struct{ AttributeName string }
	PointInTimeRecoverySpecification                                struct{ RecoveryPeriodInDays int }
}

const day = 24 * time.Hour

var (
	port     = flag.String("port", "", "")
	dropBase = flag.Bool("drop-base", false, "")
	limit    = flag.Duration("limit", 0, "the time-out of a restore, which then works in the background")
	work     = flag.Duration("work", 500*time.Millisecond, "the real time that it works")
	lock     sync.Mutex
	tables   = map[string]*table{}
	tokens   = map[string]time.Time{}
)

func seconds(at time.Time) float64 { return float64(at.UnixMilli()) / 1000 }

func number(attribute any) (int64, bool) {
	value, _ := attribute.(object)
	text, _ := value["N"].(string)
	parsed, err := strconv.ParseInt(text, 10, 64)
	return parsed, err == nil
}

func keyOf(item object) string {
	text, _ := json.Marshal([]any{item["pk"], item["sk"]})
	return string(text)
}

func create(name string, keys, attributes any) *table {
	tables[name] = &table{versions: map[string][]version{}, description: object{
		"TableName": name, "TableStatus": "ACTIVE", "TableArn": "arn:aws:dynamodb:us-east-1:111122223333:table/" + name,
		"CreationDateTime": seconds(time.Now()), "KeySchema": keys, "AttributeDefinitions": attributes,
	}}
	return tables[name]
}

func (t *table) write(key, item object) {
	t.versions[keyOf(key)] = append(t.versions[keyOf(key)], version{time.Now(), item})
}

func (t *table) earliest() time.Time {
	if time.Since(t.recovery) < t.period {
		return t.recovery
	}
	return time.Now().Add(-t.period)
}

func (t *table) itemsAt(at time.Time) map[string]object {
	items := map[string]object{}
	for key, versions := range t.versions {
		if later := sort.Search(len(versions), func(i int) bool { return versions[i].at.After(at) }); later > 0 && versions[later-1].item != nil {
			items[key] = versions[later-1].item
		}
	}
	return items
}

func (t *table) prune() {
	for key, versions := range t.versions {
		first := sort.Search(len(versions), func(i int) bool { return time.Since(versions[i].at) < t.period })
		if first > 0 && (!*dropBase || first == len(versions)) {
			first--
		}
		t.versions[key] = versions[first:]
	}
}

func (t *table) describeRecovery() object {
	recovery := object{"PointInTimeRecoveryStatus": "DISABLED"}
	if t.period > 0 {
		recovery = object{"PointInTimeRecoveryStatus": "ENABLED", "RecoveryPeriodInDays": t.period / day,
			"EarliestRestorableDateTime": seconds(t.earliest()), "LatestRestorableDateTime": seconds(time.Now())}
	}
	return object{"ContinuousBackupsDescription": object{"ContinuousBackupsStatus": "ENABLED", "PointInTimeRecoveryDescription": recovery}}
}

func (t *table) restore(in input) (object, string) {
	at := time.UnixMilli(int64(in.RestoreDateTime * 1000))
	if in.UseLatestRestorableTime {
		at = time.Now()
	} else if at.Before(t.earliest().Add(-time.Second)) || at.After(time.Now()) {
		return nil, "InvalidRestoreTimeException"
	}
	t.prune()
	restored := create(in.TargetTableName, t.description["KeySchema"], t.description["AttributeDefinitions"])
	for _, item := range t.itemsAt(at) {
		restored.write(item, item)
	}
	if *limit > 0 {
		restored.description["TableStatus"] = "CREATING"
		deadline, cancel := context.WithTimeout(context.Background(), *limit)
		go finish(deadline, cancel, in.TargetTableName, restored)
	}
	return object{"TableDescription": restored.description}, ""
}

// A restore that outlasts its time-out leaves no table.
func finish(deadline context.Context, cancel func(), name string, restored *table) {
	defer cancel()
	// Like a disk, the kernel's sleep knows nothing of the moved clock.
	for left := syscall.NsecToTimespec(work.Nanoseconds()); syscall.Nanosleep(&left, &left) != nil; {
	}
	lock.Lock()
	defer lock.Unlock()
	restored.description["TableStatus"] = "ACTIVE"
	if deadline.Err() != nil {
		delete(tables, name)
	}
}

// The one kind of transaction that it knows is `ADD v :n`.
func transact(in input) {
	if used, isKnown := tokens[in.ClientRequestToken]; isKnown && time.Since(used) < 10*time.Minute {
		return
	}
	tokens[in.ClientRequestToken] = time.Now()
	for _, part := range in.TransactItems {
		t, key := tables[part.Update.TableName], part.Update.Key
		before, _ := number(t.itemsAt(time.Now())[keyOf(key)]["v"])
		added, _ := number(part.Update.ExpressionAttributeValues[":n"])
		t.write(key, object{"pk": key["pk"], "v": object{"N": strconv.FormatInt(before+added, 10)}})
	}
}

func reap() {
	for range time.Tick(time.Hour) {
		lock.Lock()
		for _, t := range tables {
			for _, item := range t.itemsAt(time.Now()) {
				if expiry, isNumber := number(item[t.expiry]); isNumber && expiry < time.Now().Unix() {
					t.write(item, nil)
				}
			}
		}
		lock.Unlock()
	}
}

// Returns the response, or else the type of an error.
func answer(operation string, in input) (object, string) {
	switch operation {
	case "ListTables":
		names := []string{}
		for name := range tables {
			names = append(names, name)
		}
		return object{"TableNames": names}, ""
	case "CreateTable":
		return object{"TableDescription": create(in.TableName, in.KeySchema, in.AttributeDefinitions).description}, ""
	case "TransactWriteItems":
		transact(in)
		return object{}, ""
	case "ListBackups":
		return object{"BackupSummaries": []any{}}, ""
	}
	t := tables[in.TableName+in.SourceTableName]
	if t == nil {
		return nil, "ResourceNotFoundException"
	}
	switch operation {
	case "DescribeTable":
		return object{"Table": t.description}, ""
	case "DeleteTable":
		delete(tables, in.TableName)
		return object{"TableDescription": t.description}, ""
	case "PutItem":
		t.write(in.Item, in.Item)
	case "DeleteItem":
		t.write(in.Key, nil)
	case "Scan":
		items := []object{}
		for _, item := range t.itemsAt(time.Now()) {
			items = append(items, item)
		}
		return object{"Items": items, "Count": len(items), "ScannedCount": len(items)}, ""
	case "UpdateTimeToLive":
		t.expiry = in.TimeToLiveSpecification.AttributeName
		return object{"TimeToLiveSpecification": object{"Enabled": true, "AttributeName": t.expiry}}, ""
	case "UpdateContinuousBackups":
		t.recovery, t.period = time.Now(), time.Duration(in.PointInTimeRecoverySpecification.RecoveryPeriodInDays)*day
		if t.period == 0 {
			t.period = 35 * day
		}
		return t.describeRecovery(), ""
	case "DescribeContinuousBackups":
		return t.describeRecovery(), ""
	case "RestoreTableToPointInTime":
		return t.restore(in)
	default:
		return nil, "UnknownOperationException"
	}
	return object{}, ""
}

func serve(writer http.ResponseWriter, request *http.Request) {
	var in input
	if err := json.NewDecoder(request.Body).Decode(&in); err != nil {
		http.NotFound(writer, request)
		return
	}
	lock.Lock()
	defer lock.Unlock()
	output, errorType := answer(strings.TrimPrefix(request.Header.Get("X-Amz-Target"), "DynamoDB_20120810."), in)
	if errorType != "" {
		writer.WriteHeader(http.StatusBadRequest)
		output = object{"__type": errorType}
	}
	if err := json.NewEncoder(writer).Encode(output); err != nil {
		log.Print(err)
	}
}

func main() {
	flag.Parse()
	go reap()
	server := http.Server{Addr: "127.0.0.1:" + *port, Handler: http.HandlerFunc(serve), IdleTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}
