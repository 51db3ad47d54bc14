//! The SQL workload records a delete as a write in its history. The delete must therefore be serialized with the other
//! writes of its key, even if it finds no row.

use lookback_checker::history::Header;
use lookback_sql::client::call;
use lookback_sql::load::{Operation, RowId, TransactionOptions};
use lookback_sql::store::{Store, connect, rows};
use lookback_workload::recorder::Recorder;
use lookback_workload::time::Time;

use crate::server::Server;

#[tokio::test]
#[ignore = "needs PostgreSQL: apt-get install postgresql"]
async fn a_delete_of_an_absent_row_waits_for_an_insert_of_its_key() {
    let server = Server::start();
    let url = server.url();
    let store = Store::open(vec![url.clone()]).await.unwrap();
    let recorder = Recorder::begin(Time::new(false).into(), Header::default(), None).unwrap();
    let (inserter, deleter) = (connect(&url).await.unwrap(), connect(&url).await.unwrap());
    let row_id = RowId { table: 0, key: "k".to_owned() };
    for delete in
        [Operation::Delete(row_id.clone()), Operation::Write(vec![(row_id, None)], TransactionOptions::default())]
    {
        inserter.batch_execute("BEGIN; INSERT INTO lookback_a VALUES ('k', 1, 'w')").await.unwrap();
        // `call` executes the delete as client 0, and returns true if its outcome is certain.
        let mut pending_delete = std::pin::pin!(call(0, &delete, &deleter, &store.names, &recorder));
        let wait_until_blocked = async {
            while inserter.query("SELECT 1 FROM pg_locks WHERE NOT granted", &[]).await.unwrap().is_empty() {}
        };
        tokio::select! {
            _ = &mut pending_delete => panic!("{delete:?} did not wait"),
            () = wait_until_blocked => inserter.batch_execute("COMMIT").await.unwrap(),
        }
        assert!(pending_delete.await);
        assert_eq!(rows(&deleter, "lookback_a").await.unwrap(), []);
    }
}
