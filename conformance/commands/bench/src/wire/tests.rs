use tokio::net::TcpListener;

use super::*;

/// Starts a server that accepts one connection for each list in `connections`. It sends that list's responses, one per
/// request, and then closes the connection. A `|` splits a response into separate writes.
pub(crate) async fn start_scripted_server(connections: Vec<Vec<&'static str>>) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        for answers in connections {
            let (mut stream, _) = listener.accept().await.unwrap();
            for answer in answers {
                let mut request = [0; 4096];
                let _ = stream.read(&mut request).await.unwrap();
                for piece in answer.split('|') {
                    stream.write_all(piece.as_bytes()).await.unwrap();
                    stream.flush().await.unwrap();
                    tokio::task::yield_now().await;
                }
            }
        }
    });
    address
}

async fn receive_status_and_body(answer: &'static str) -> (u16, String) {
    let mut connection = Connection::new(start_scripted_server(vec![vec![answer]]).await);
    let status = connection.send(b"x").await.unwrap();
    (status, String::from_utf8(connection.body().to_vec()).unwrap())
}

#[tokio::test]
async fn all_body_framings_are_read() {
    for answer in [
        "HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nConte|nt-Length: 5\r\n\r\nhe|llo",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n3|\r\nllo\r\n0\r|\n\r\n",
        "HTTP/1.0 200 OK\r\n\r\nhe|llo",
        "HTTP/1.1 100 Continue\r\n\r\n|HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello",
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello",
    ] {
        assert_eq!(receive_status_and_body(answer).await, (200, "hello".to_owned()), "{answer}");
    }
}

#[tokio::test]
async fn a_connection_is_reused_and_reopened() {
    const KEEP_ALIVE: &str = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";
    const CLOSING: &str = "HTTP/1.1 400 No\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
    let address = start_scripted_server(vec![vec![KEEP_ALIVE, CLOSING], vec![KEEP_ALIVE], vec![KEEP_ALIVE]]).await;
    let mut connection = Connection::new(address);
    let mut statuses = Vec::new();
    for _ in 0..4 {
        statuses.push(connection.send(b"x").await.unwrap());
    }
    assert_eq!(statuses, [200, 400, 200, 200]);
}

#[tokio::test]
async fn an_invalid_or_truncated_response_is_an_error() {
    for answer in ["SSH-2.0\r\n\r\n", "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nhello"] {
        let mut connection = Connection::new(start_scripted_server(vec![vec![answer]]).await);
        connection.send(b"x").await.unwrap_err();
    }
}

#[tokio::test]
async fn an_answer_beyond_the_limit_is_rejected() {
    let huge = "HTTP/1.1 200 OK\r\ncontent-length: 99999999999999\r\n\r\n";
    let mut connection = Connection::new(start_scripted_server(vec![vec![huge]]).await);
    let error = connection.send(b"x").await.unwrap_err();
    assert!(error.to_string().contains("limit of 64 MiB"), "{error}");
}
