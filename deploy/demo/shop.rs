//! The application of the demo: a shop that reads products and writes sessions on every shard, as the user `shop`. It also has
//! a queue of mails and a stream of orders, each with a worker.
//!
//! `shop FAULT_DIRECTORY SEED…` runs until it is ended. While the directory has a file `hot-key`, a sale runs a script on one key
//! as fast as the server can. While it has a file `slow-command`, a report blocks a primary for two seconds at a time.
#![allow(
    clippy::disallowed_methods,
    clippy::expect_used,
    reason = "a stand-in of the demo: it runs threads, and ends where it cannot work"
)]

use std::path::{Path, PathBuf};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use rand::random_range;
use redis::{Client, Connection, Pipeline, cmd, pipe};

/// Hash tags, three for each of three equal shards. Each tag has its own connection.
const TAGS: [&str; 9] = ["b", "f", "j", "c", "g", "k", "a", "e", "i"];

/// Products of each tag. Together they fill the replication backlogs, so that the memory of the nodes does not grow later.
const PRODUCTS: u32 = 400;
const PRODUCT_BYTES: usize = 1000;

/// Connections of the sale, and the calls that each sends at once.
const SALE_CLIENTS: usize = 4;
const SALE_BATCH: usize = 20;

/// The keys that the exporter of the demo watches, and the consumer group of the stream.
const MAILS: &str = "mails";
const ORDERS: &str = "orders";
const SHIPPING: &str = "shipping";

const RANKING: &str = "sale:{b}:ranking";
const RANKING_SCRIPT: &str = "local sum, all = 0, redis.call('ZRANGE', KEYS[1], 0, -1) \
    for _ = 1, 20 do for _, product in ipairs(all) do sum = sum + product end end return sum";

/// The script of a report. It takes two seconds on any machine, which is less than the node timeout.
const REPORT_SCRIPT: &str = "local function now() local time = redis.call('TIME') return time[1] + time[2] / 1e6 end \
    local done = now() + 2 repeat for _ = 1, 1e6 do end until now() > done";

fn main() {
    let mut args = std::env::args().skip(1);
    let faults = PathBuf::from(args.next().expect("a directory"));
    let seeds = Vec::from_iter(args);
    assert!(!seeds.is_empty(), "no seed");

    scope(|threads| {
        for tag in TAGS {
            threads.spawn(|| serve_customers(SlotClient::new("shop-web", &seeds), tag));
        }
        for _ in 0..SALE_CLIENTS {
            threads.spawn(|| run_sale(SlotClient::new("shop-sale", &seeds), &faults.join("hot-key")));
        }
        threads.spawn(|| run_mail_queue(SlotClient::new("shop-mail", &seeds)));
        threads.spawn(|| run_order_stream(SlotClient::new("shop-orders", &seeds)));
        threads.spawn(|| run_reports(SlotClient::new("shop-report", &seeds), &faults.join("slow-command")));
    });
}

/// Sends about 40 requests a second, more or less in waves of five minutes.
fn serve_customers(mut client: SlotClient<'_>, tag: &str) {
    let mut catalogue = pipe();
    for product in 0..PRODUCTS {
        catalogue.set(format!("product:{{{tag}}}:{product}"), "x".repeat(PRODUCT_BYTES));
    }
    loop {
        let is_stored = client.send(&catalogue);
        if is_stored {
            break;
        }
    }

    let started = Instant::now();
    loop {
        let mut visit = pipe();
        for _ in 0..3 {
            // One product in eleven does not exist.
            visit.get(format!("product:{{{tag}}}:{}", random_range(0..PRODUCTS + PRODUCTS / 10)));
        }
        visit.set_ex(format!("session:{{{tag}}}:{}", random_range(0..20)), "cart", 600);
        client.send(&visit);

        let wave = (started.elapsed().as_secs_f64() / 300.0 * std::f64::consts::TAU).sin();
        sleep(Duration::from_secs_f64(0.1 / (1.0 + 0.2 * wave)));
    }
}

/// Queues a newsletter of 60 mails every 40 seconds, and sends two mails a second. So the queue is empty for a quarter of the time.
fn run_mail_queue(mut client: SlotClient<'_>) {
    for tick in 0_u64.. {
        let mut commands = pipe();
        if tick % 80 == 0 {
            commands.rpush(MAILS, Vec::from_iter(0..60));
        }
        commands.lpop(MAILS, None);

        client.send(&commands);
        sleep(Duration::from_millis(500));
    }
}

/// Adds two orders a second. Every ten seconds, a worker acknowledges the orders that it has read, and reads the new ones.
fn run_order_stream(mut client: SlotClient<'_>) {
    const SHIP_SCRIPT: &str = "if #redis.call('XINFO', 'GROUPS', KEYS[1]) == 0 then redis.call('XGROUP', 'CREATE', KEYS[1], ARGV[1], 0) end \
        for _, entry in ipairs(redis.call('XPENDING', KEYS[1], ARGV[1], '-', '+', 1000)) do redis.call('XACK', KEYS[1], ARGV[1], entry[1]) end";

    for tick in 0_u64.. {
        let mut commands = pipe();
        commands.cmd("XADD").arg(&[ORDERS, "MAXLEN", "200", "*", "product"]).arg(random_range(0..PRODUCTS));
        if tick % 20 == 0 {
            commands.cmd("EVAL").arg(SHIP_SCRIPT).arg(1).arg(&[ORDERS, SHIPPING]);
            commands.cmd("XREADGROUP").arg(&["GROUP", SHIPPING, "worker-1", "STREAMS", ORDERS, ">"]);
        }

        client.send(&commands);
        sleep(Duration::from_millis(500));
    }
}

fn run_sale(mut client: SlotClient<'_>, switch: &Path) {
    let mut fill = pipe();
    fill.zadd_multiple(RANKING, &Vec::from_iter((0..500).map(|product| (product, product))));

    let mut calls = pipe();
    for _ in 0..SALE_BATCH {
        calls.add_command(cmd("EVAL").arg(RANKING_SCRIPT).arg(1).arg(RANKING).clone());
    }

    loop {
        wait_for(switch);
        client.send(&fill);

        while switch.exists() {
            let has_succeeded = client.send(&calls);
            if !has_succeeded {
                break;
            }
        }
    }
}

fn run_reports(mut client: SlotClient<'_>, switch: &Path) {
    let mut report = pipe();
    report.cmd("EVAL").arg(REPORT_SCRIPT).arg(1).arg("report:{c}");

    loop {
        wait_for(switch);
        let has_succeeded = client.send(&report);
        if has_succeeded {
            sleep(Duration::from_secs(15));
        }
    }
}

fn wait_for(file: &Path) {
    while !file.exists() {
        sleep(Duration::from_millis(500));
    }
}

/// A client for the keys of one slot. It follows redirects, and tries another node when it cannot connect.
struct SlotClient<'a> {
    name: &'static str,
    seeds: &'a [String],
    address: String,
    connection: Option<Connection>,
}

impl<'a> SlotClient<'a> {
    fn new(name: &'static str, seeds: &'a [String]) -> Self {
        Self { name, seeds, address: seeds[0].clone(), connection: None }
    }

    /// Sends commands, and returns whether all have succeeded. After a failure it pauses.
    fn send(&mut self, commands: &Pipeline) -> bool {
        let Err(error) = self.try_send(commands) else { return true };

        if error.is_io_error() {
            let was_connected = self.connection.is_some();
            self.connection = None;
            if !was_connected {
                self.address.clone_from(&self.seeds[random_range(0..self.seeds.len())]);
            }
        }

        let replies = error.into_server_errors();
        let moved = replies.iter().flat_map(|all| all.iter()).find(|(_, reply)| reply.code() == "MOVED");
        if let Some((_, owner)) = moved.and_then(|(_, reply)| reply.details()?.split_once(' ')) {
            owner.clone_into(&mut self.address);
            self.connection = None;
        }

        sleep(Duration::from_millis(200));
        false
    }

    fn try_send(&mut self, commands: &Pipeline) -> redis::RedisResult<()> {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.connect()?,
        };
        commands.exec(self.connection.insert(connection))
    }

    fn connect(&self) -> redis::RedisResult<Connection> {
        let client = Client::open(format!("redis://shop:demo@{}", self.address))?;
        let mut connection = client.get_connection_with_timeout(Duration::from_secs(3))?;
        connection.set_read_timeout(Some(Duration::from_secs(5)))?;
        cmd("CLIENT").arg("SETNAME").arg(self.name).exec(&mut connection)?;
        Ok(connection)
    }
}
