//! A pool of chitchat members under steady writes. It does the work of `bench/steady-writes/pool.mjs`,
//! and prints the same figures. Arguments: MEMBERS KEYS RATE BYTES WARM_SECONDS SECONDS INTERVAL_MS.
use chitchat::transport::UdpTransport;
use chitchat::{spawn_chitchat, ChitchatConfig, ChitchatHandle, ChitchatId, ProtocolVersion};
use std::fs::read_to_string;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// The network namespace has no other program, so fixed ports are free.
const FIRST_PORT: u16 = 20000;

#[derive(Default)]
struct Log {
    written_at: Vec<Instant>,
    delays_ms: Vec<u128>,
}

/// Random letters and digits, from a Lehmer generator.
struct Texts(u64);

impl Texts {
    fn next(&mut self, length: usize) -> String {
        let digit = |_| {
            self.0 = self.0 * 48271 % 2147483647;
            char::from_digit((self.0 % 36) as u32, 36).unwrap()
        };
        (0..length).map(digit).collect()
    }
}

fn field(text: &str, index: usize) -> usize {
    text.split_whitespace().nth(index).unwrap().parse().unwrap()
}

/// The bytes on the loopback interface, and the CPU time of this process in ms.
fn costs() -> (usize, usize) {
    let devices = read_to_string("/proc/self/net/dev").unwrap();
    let stat = read_to_string("/proc/self/stat").unwrap();
    let bytes = field(devices.split("lo:").nth(1).unwrap(), 0);
    (bytes, 10 * (field(&stat, 13) + field(&stat, 14)))
}

async fn start(name: String, index: usize, interval_ms: usize) -> ChitchatHandle {
    let address = SocketAddr::from(([127, 0, 0, 1], FIRST_PORT + index as u16));
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(name, 1_800_000_000, address),
        cluster_id: "c".into(),
        gossip_interval: Duration::from_millis(interval_ms as u64),
        listen_addr: address,
        seed_nodes: vec![format!("127.0.0.1:{FIRST_PORT}")],
        failure_detector_config: Default::default(),
        marked_for_deletion_grace_period: Duration::from_secs(86400),
        catchup_callback: None,
        extra_liveness_predicate: None,
        protocol_version: ProtocolVersion::V1,
    };
    spawn_chitchat(config, vec![], &UdpTransport).await.unwrap()
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let args: Vec<usize> = std::env::args()
        .skip(1)
        .map(|word| word.parse().unwrap())
        .collect();
    let [members, keys, rate, bytes, warm_seconds, seconds, interval_ms] = args[..] else {
        panic!("expected MEMBERS KEYS RATE BYTES WARM_SECONDS SECONDS INTERVAL_MS");
    };
    let (first, end) = (warm_seconds * rate, (warm_seconds + seconds) * rate);
    let mut texts = Texts(7919);
    let log = Arc::new(Mutex::new(Log::default()));

    let mut nodes = vec![];
    for index in 0..members {
        let name = format!("web-7d9f8c6b5-{}", texts.next(5));
        let node = start(name, index, interval_ms).await;
        let log = log.clone();
        // By key: the first write that has not arrived. A later write replaces the earlier ones.
        let awaited = Mutex::new((0..keys).collect::<Vec<_>>());
        let listener = node
            .chitchat()
            .lock()
            .await
            .subscribe_event("item/", move |event| {
                let write = field(event.value, 0);
                let key = write % keys;
                let (mut awaited, mut log) = (awaited.lock().unwrap(), log.lock().unwrap());
                while key % members != index && awaited[key] <= write {
                    if awaited[key] >= first {
                        let delay = log.written_at[awaited[key]].elapsed();
                        log.delays_ms.push(delay.as_millis());
                    }
                    awaited[key] += keys;
                }
            });
        listener.forever();
        nodes.push(node);
        sleep(Duration::from_secs(1) / members as u32).await;
    }
    sleep(Duration::from_secs(5)).await;

    let began = Instant::now();
    let mut before = costs();
    for write in 0..end {
        while began.elapsed().as_secs_f64() * (rate as f64) < write as f64 {
            sleep(Duration::from_millis(20)).await;
        }
        if write == first {
            before = costs();
        }
        log.lock().unwrap().written_at.push(Instant::now());
        let key = write % keys;
        let value = format!("{write:06} {}", texts.next(bytes - 7));
        let writer = nodes[key % members].chitchat();
        writer
            .lock()
            .await
            .self_node_state()
            .set(format!("item/{key}"), value);
    }
    let after = costs();

    let expected = (end - first) * (members - 1);
    let ended = Instant::now();
    while log.lock().unwrap().delays_ms.len() < expected && ended.elapsed().as_secs() < 30 {
        sleep(Duration::from_millis(100)).await;
    }
    println!(
        r#"{{"bytes":{},"cpuMs":{},"delaysMs":{:?}}}"#,
        after.0 - before.0,
        after.1 - before.1,
        log.lock().unwrap().delays_ms
    );
}
