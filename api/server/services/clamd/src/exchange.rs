//! Sends one command, and reads its reply.
//!
//! A command starts with `z`, and it and its reply end with a zero byte. `INSTREAM` is followed by
//! frames: a length of four bytes, big-endian, and that much content. An empty frame is the end.

use std::io;

use api_ops::antivirus::{ScanError, ScanInput, Signatures};
use bytes::Buf;
use futures_util::TryStreamExt;
use node_base::Duration;
use node_world::World;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};

use crate::address::Socket;
use crate::reply::{self, Reply};

const REPLY_BYTES_MAX: usize = 1_024;
/// The timeout applies to each frame, so a slow scanner need only take this much within it.
const FRAME_BYTES_MAX: usize = 1 << 20;

pub(crate) struct Exchange<'a> {
    pub(crate) world: &'a World,
    /// The longest time for one frame, and for the reply.
    pub(crate) timeout: Duration,
    pub(crate) socket: Box<dyn Socket>,
}

impl Exchange<'_> {
    pub(crate) async fn version(mut self) -> Result<Signatures, ScanError> {
        self.write(&b"zVERSION\0"[..]).await.map_err(|error| self.failure(&error))?;
        reply::parse_version(&self.read_reply().await?).map_err(ScanError::Scanner)
    }

    pub(crate) async fn instream(mut self, content: ScanInput) -> Result<Reply, ScanError> {
        let error = match self.send_frames(content).await? {
            Ok(()) => {
                return reply::parse_scan(&self.read_reply().await?).map_err(ScanError::Scanner);
            }
            Err(error) if error.kind() == io::ErrorKind::TimedOut => error,
            // `clamd` replies and closes the connection when it takes no more content. It has not
            // seen all of it, so no other reply is a verdict.
            Err(error) => match self.read_reply().await {
                Ok(text) if reply::parse_scan(&text) == Ok(Reply::StreamTooLong) => {
                    return Ok(Reply::StreamTooLong);
                }
                Ok(text) => return Err(ScanError::Scanner(reply::unexpected(&text))),
                Err(_) => error,
            },
        };
        Err(self.failure(&error))
    }

    /// The outer error is the content's, and the inner one the socket's.
    async fn send_frames(&mut self, mut content: ScanInput) -> Result<io::Result<()>, ScanError> {
        if let Err(error) = self.write(&b"zINSTREAM\0"[..]).await {
            return Ok(Err(error));
        }
        while let Some(piece) = content.try_next().await.map_err(ScanError::Content)? {
            // An empty piece has no frame, so it cannot end the stream.
            for frame in piece.chunks(FRAME_BYTES_MAX) {
                let length = (frame.len() as u32).to_be_bytes();
                if let Err(error) = self.write(Buf::chain(&length[..], frame)).await {
                    return Ok(Err(error));
                }
            }
        }
        Ok(self.write(&[0; 4][..]).await)
    }

    async fn write(&mut self, mut bytes: impl Buf) -> io::Result<()> {
        let writing = self.world.within(self.timeout, self.socket.write_all_buf(&mut bytes));
        writing.await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }

    async fn read_reply(&mut self) -> Result<String, ScanError> {
        let limited = (&mut self.socket).take(REPLY_BYTES_MAX as u64);
        let (mut reader, mut bytes) = (BufReader::with_capacity(REPLY_BYTES_MAX, limited), vec![]);
        let read = self.world.within(self.timeout, reader.read_until(0, &mut bytes)).await;
        let read = read.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
        match (read, bytes.split_last()) {
            (Ok(_), Some((0, text))) => Ok(String::from_utf8_lossy(text).into_owned()),
            (_, Some(_)) => {
                Err(ScanError::Scanner(reply::unexpected(&String::from_utf8_lossy(&bytes))))
            }
            (Ok(_), None) => Err(ScanError::Scanner("the scanner closed the connection".into())),
            (Err(error), None) => Err(self.failure(&error)),
        }
    }

    fn failure(&self, error: &io::Error) -> ScanError {
        ScanError::Scanner(match error.kind() {
            io::ErrorKind::TimedOut => {
                format!("the scanner did not respond within {} s", self.timeout.as_secs())
            }
            _ => format!("the connection to the scanner broke: {error}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use api_ops::OpError;
    use bytes::Bytes;
    use futures_util::stream;

    use super::{AsyncReadExt, AsyncWriteExt, Duration, Exchange, Reply};

    const SHORT: &[Option<&str>] = &[Some("ab"), Some(""), Some("c")];
    const STREAM: &[u8] = b"zINSTREAM\0\0\0\0\x02ab\0\0\0\x01c\0\0\0\0";
    /// More than the connection buffers.
    const LONG: &[Option<&str>] = &[Some("0123456789"); 20];

    /// Scans the pieces, where `None` cannot be read. The peer reads up to `taken` bytes and
    /// replies, or hangs without a reply. Returns the result and what the peer has read.
    fn scan(
        pieces: &'static [Option<&'static str>],
        taken: usize,
        reply: Option<&'static [u8]>,
    ) -> (Result<Reply, String>, Vec<u8>) {
        simulator_world::run(1, move |world| async move {
            let (ours, mut theirs) = tokio::io::duplex(64);
            let peer = world.spawn(async move {
                let mut received = Vec::new();
                (&mut theirs).take(taken as u64).read_to_end(&mut received).await.unwrap();
                (received, theirs)
            });
            let piece = |text: &Option<&'static str>| text.map(Bytes::from).ok_or(OpError::Unknown);
            let (timeout, socket) = (Duration::from_secs(9), Box::new(ours));
            let exchange = Exchange { world: &world, timeout, socket };
            let content = Box::pin(stream::iter(pieces.iter().map(piece)));
            let replying = async {
                let (received, mut theirs) = peer.await.unwrap();
                let Some(reply) = reply else { return (received, Some(theirs)) };
                let _ = theirs.write_all(reply).await;
                (received, None)
            };
            let (result, (received, _)) = tokio::join!(exchange.instream(content), replying);
            (result.map_err(|error| error.to_string()), received)
        })
    }

    #[test]
    fn pieces_become_frames_and_only_the_last_is_empty() {
        let sent = scan(SHORT, STREAM.len(), Some(b"stream: OK\0"));
        assert_eq!(sent, (Ok(Reply::Clean), STREAM.to_vec()));
    }

    #[test]
    fn unreadable_content_leaves_the_stream_unfinished() {
        let (result, received) = scan(&[Some("ab"), None], 99, Some(b"stream: OK\0"));
        assert!(result.is_err());
        assert_eq!(received, b"zINSTREAM\0\0\0\0\x02ab");
    }

    #[test]
    fn an_incomplete_exchange_is_never_clean() {
        let check = |pieces, taken, reply: Option<&'static [u8]>, expected: &str| {
            let result = format!("{:?}", scan(pieces, taken, reply).0);
            assert!(result.contains(expected), "{reply:?}: {result}");
        };
        check(LONG, 20, Some(b"INSTREAM size limit exceeded. ERROR\0"), "Ok(StreamTooLong)");
        check(LONG, 20, Some(b"stream: OK\0"), "Err(\"the scanner replied");
        check(LONG, 20, Some(b""), "broke");
        check(LONG, 20, None, "within 9 s");
        check(SHORT, STREAM.len(), None, "within 9 s");
        check(SHORT, STREAM.len(), Some(b""), "closed the connection");
        check(SHORT, STREAM.len(), Some(b"stream: OK"), "Err(\"the scanner replied");
        check(SHORT, STREAM.len(), Some(&[b'x'; 5_000]), "Err(\"the scanner replied");
    }
}
