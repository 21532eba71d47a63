//! A DNS server on loopback whose answers a test sets, wrong and missing ones included.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use rce_polling::dns::Resolver;
use simple_dns::rdata::{A, AAAA, PTR, RData, SRV};
use simple_dns::{CLASS, Name, Packet, PacketFlag, QTYPE, RCODE, ResourceRecord, TYPE};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, UdpSocket};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// How the server answers queries for a name.
#[derive(Clone, Debug)]
pub enum Answer {
    /// These addresses.
    Addresses(Vec<IpAddr>),
    /// These addresses, but no answer at all to queries for IPv6 addresses: some firewalls drop them.
    OnlyIpv4(Vec<IpAddr>),
    /// These names, in PTR or SRV records.
    Names(&'static [&'static str]),
    /// Server failure (SERVFAIL).
    ServFail,
    /// No answer.
    Silent,
    /// These addresses, sent when [`DnsServer::release`] is called.
    Held(Vec<IpAddr>),
}

#[derive(Default)]
struct State {
    answers: BTreeMap<String, Answer>,
    /// The answers to queries for SRV records.
    services: BTreeMap<String, Answer>,
    questions: Vec<String>,
    /// Ids of the queries for IPv4 addresses, by name.
    ids: BTreeMap<String, BTreeSet<u16>>,
    over_tcp: usize,
}

/// A server that runs until it is dropped. Names without an answer do not exist (NXDOMAIN).
pub struct DnsServer {
    state: Arc<Mutex<State>>,
    released: watch::Sender<bool>,
    files: TempDir,
    port: u16,
    resolver: Arc<Resolver>,
    _tasks: JoinSet<()>,
}

impl DnsServer {
    /// Listens on a free port of 127.0.0.1.
    pub async fn start() -> Self {
        // UDP and TCP need the same port.
        for _ in 0..100 {
            let udp = UdpSocket::bind("127.0.0.1:0").await.unwrap();
            let address = udp.local_addr().unwrap();
            if let Ok(tcp) = TcpListener::bind(address).await {
                return Self::serve(udp, tcp, address.port());
            }
        }

        panic!("no port is free for both UDP and TCP");
    }

    /// Listens on the port of another server, at another loopback address.
    pub async fn start_beside(other: &Self, ip: &str) -> Self {
        let address: SocketAddr = (ip.parse::<IpAddr>().unwrap(), other.port).into();
        let udp = UdpSocket::bind(address).await.expect("a free port");
        Self::serve(udp, TcpListener::bind(address).await.expect("a free port"), other.port)
    }

    fn serve(udp: UdpSocket, tcp: TcpListener, port: u16) -> Self {
        let state = Arc::new(Mutex::new(State::default()));
        let (released, watching) = watch::channel(false);
        let mut tasks = JoinSet::new();
        tasks.spawn(serve_udp(Arc::new(udp), Arc::clone(&state), watching));
        tasks.spawn(serve_tcp(tcp, Arc::clone(&state)));

        let files = TempDir::new().unwrap();
        let path = |file: &str| files.path().join(file);
        let resolver = Arc::new(Resolver::from_files(path("resolv.conf"), path("hosts"), port));

        let server = Self { state, released, files, port, resolver, _tasks: tasks };
        server.write_resolv_conf("nameserver 127.0.0.1\n");
        server.write_hosts("");
        server
    }

    /// Sets the answer to queries for `name`.
    pub fn answer(&self, name: &str, answer: Answer) {
        self.state.lock().unwrap().answers.insert(name.to_owned(), answer);
    }

    /// Sets the hosts in the SRV records of `name`.
    pub fn add_service(&self, name: &str, hosts: &'static [&'static str]) {
        self.state.lock().unwrap().services.insert(name.to_owned(), Answer::Names(hosts));
    }

    /// Sets one address as the answer to queries for `name`.
    pub fn point(&self, name: &str, ip: &str) {
        self.answer(name, Answer::Addresses(vec![ip.parse().unwrap()]));
    }

    /// Sends the answers that were delayed, and delays no more.
    pub fn release(&self) {
        self.released.send_replace(true);
    }

    /// The names queried since the last call; repetitions in a row count once.
    pub fn questions(&self) -> Vec<String> {
        let mut questions = std::mem::take(&mut self.state.lock().unwrap().questions);
        questions.dedup();
        questions
    }

    /// How often a name was looked up. A datagram that is sent again after a missing answer does not count.
    pub fn count_lookups(&self, name: &str) -> usize {
        self.state.lock().unwrap().ids.get(name).map_or(0, BTreeSet::len)
    }

    /// Number of queries over TCP.
    pub fn over_tcp(&self) -> usize {
        self.state.lock().unwrap().over_tcp
    }

    /// The resolver that reads the files of this server.
    pub fn resolver(&self) -> Arc<Resolver> {
        Arc::clone(&self.resolver)
    }

    /// The port of the server.
    pub fn port(&self) -> u16 {
        self.port
    }

    pub fn write_resolv_conf(&self, text: &str) {
        fs::write(self.path("resolv.conf"), text).unwrap();
    }

    pub fn write_hosts(&self, text: &str) {
        fs::write(self.path("hosts"), text).unwrap();
    }

    pub fn path(&self, file: &str) -> PathBuf {
        self.files.path().join(file)
    }
}

async fn serve_udp(socket: Arc<UdpSocket>, state: Arc<Mutex<State>>, released: watch::Receiver<bool>) {
    let mut held = JoinSet::new();
    let mut bytes = [0; 1500];
    loop {
        // On Linux the next read fails when a client has closed its port.
        let Ok((length, client)) = socket.recv_from(&mut bytes).await else { continue };
        let request = &bytes[..length];
        let answer = look_up(&state, request);
        let Some(response) = respond(request, answer.clone(), 512) else { continue };

        if matches!(answer, Some(Answer::Held(_))) {
            let socket = Arc::clone(&socket);
            let mut released = released.clone();
            held.spawn(async move {
                released.wait_for(|released| *released).await.unwrap();
                socket.send_to(&response, client).await.unwrap();
            });
        } else {
            // The client may have closed its port.
            let _sent = socket.send_to(&response, client).await;
        }
    }
}

async fn serve_tcp(listener: TcpListener, state: Arc<Mutex<State>>) {
    loop {
        let (mut stream, _) = listener.accept().await.unwrap();
        let Ok(length) = stream.read_u16().await else { continue };
        let mut request = vec![0; length.into()];
        stream.read_exact(&mut request).await.unwrap();
        state.lock().unwrap().over_tcp += 1;

        let answer = look_up(&state, &request);
        let Some(response) = respond(&request, answer, usize::MAX) else { continue };
        stream.write_u16(response.len().try_into().unwrap()).await.unwrap();
        stream.write_all(&response).await.unwrap();
    }
}

fn look_up(state: &Mutex<State>, request: &[u8]) -> Option<Answer> {
    let packet = Packet::parse(request).unwrap();
    let name = packet.questions[0].qname.to_string();
    let mut state = state.lock().unwrap();

    let wants_service = packet.questions[0].qtype == QTYPE::TYPE(TYPE::SRV);
    let answers = if wants_service { &state.services } else { &state.answers };
    let answer = answers.get(&name).cloned();

    if packet.questions[0].qtype == QTYPE::TYPE(TYPE::A) {
        state.ids.entry(name.clone()).or_default().insert(packet.id());
    }
    state.questions.push(name);
    answer
}

/// The bytes of a response; `None` where there is none. A response longer than `limit` is truncated and marked so.
fn respond(request: &[u8], answer: Option<Answer>, limit: usize) -> Option<Vec<u8>> {
    let mut packet = Packet::parse(request).unwrap().into_reply();
    packet.additional_records.clear();
    let question = packet.questions[0].clone();
    let wants_ipv4 = question.qtype == QTYPE::TYPE(TYPE::A);

    let addresses = match answer {
        Some(Answer::Silent) => return None,
        Some(Answer::OnlyIpv4(_)) if !wants_ipv4 => return None,
        Some(Answer::Addresses(ips) | Answer::OnlyIpv4(ips) | Answer::Held(ips)) => ips,
        Some(Answer::Names(names)) => {
            for target in names.iter().map(|name| Name::new_unchecked(name)) {
                let data = if question.qtype == QTYPE::TYPE(TYPE::SRV) {
                    RData::SRV(SRV { priority: 0, weight: 0, port: 6379, target })
                } else {
                    RData::PTR(PTR(target))
                };
                packet.answers.push(ResourceRecord::new(question.qname.clone(), CLASS::IN, 5, data));
            }
            Vec::new()
        }
        Some(Answer::ServFail) => {
            *packet.rcode_mut() = RCODE::ServerFailure;
            Vec::new()
        }
        None => {
            *packet.rcode_mut() = RCODE::NameError;
            Vec::new()
        }
    };

    for ip in addresses.into_iter().filter(|ip| ip.is_ipv4() == wants_ipv4) {
        let data = match ip {
            IpAddr::V4(ip) => RData::A(A { address: ip.into() }),
            IpAddr::V6(ip) => RData::AAAA(AAAA { address: ip.into() }),
        };
        packet.answers.push(ResourceRecord::new(question.qname.clone(), CLASS::IN, 5, data));
    }

    let mut bytes = packet.build_bytes_vec_compressed().unwrap();
    if bytes.len() > limit {
        packet.answers.clear();
        packet.set_flags(PacketFlag::TRUNCATION);
        bytes = packet.build_bytes_vec_compressed().unwrap();
    }
    Some(bytes)
}
