//! Basic authentication: compares the password of a request with the bcrypt hash of the web configuration.
//!
//! bcrypt is slow on purpose. It runs on a thread of its own, one password at a time. The last correct password of each user
//! is recognised by a keyed digest: so a scrape needs no bcrypt, and clients that try passwords cannot delay it.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

use axum::http::{HeaderMap, header};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use secrecy::{ExposeSecret, SecretString};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::spawn_blocking;

use rce_config::web_config::Users;

/// The most passwords of one client address that may wait for bcrypt. This limits how long one client can delay the others.
const MAX_WAITING: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PasswordResult {
    Correct,
    Wrong,
    /// Not checked: too many passwords of this client are waiting.
    TooManyWaiting,
}

/// Checks passwords, and remembers the correct ones as digests.
pub(super) struct PasswordChecker {
    /// The key of the digests. It is random, so that a digest is worth nothing outside this process.
    key: hmac::Key,
    /// For each user, the digest of the bcrypt hash and the last correct password. Including the hash invalidates it when the hash changes.
    correct: Mutex<BTreeMap<String, hmac::Tag>>,
    bcrypt: Arc<Semaphore>,
    /// Limits the passwords that wait for bcrypt, by client address.
    waiting: Mutex<BTreeMap<IpAddr, Arc<Semaphore>>>,
}

impl PasswordChecker {
    pub(super) fn new() -> Self {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &rand::random::<[u8; 32]>());
        Self {
            key,
            correct: Mutex::default(),
            bcrypt: Arc::new(Semaphore::new(1)),
            waiting: Mutex::default(),
        }
    }

    /// Checks a password. For an unknown user it runs bcrypt on another user's hash, so that the response time does not reveal which users
    /// exist.
    pub(super) async fn check(
        &self,
        users: &Users,
        name: &str,
        password: SecretString,
        client: IpAddr,
    ) -> PasswordResult {
        let known = users.hash(name);
        if let Some(hash) = known
            && self.was_correct(name, hash, &password)
        {
            return PasswordResult::Correct;
        }

        let Some(hash) = known.or_else(|| users.some_hash(self.seed(name))) else {
            return PasswordResult::Wrong;
        };
        let Some(waiting) = self.start_waiting(client) else {
            return PasswordResult::TooManyWaiting;
        };
        let Ok(permit) = Arc::clone(&self.bcrypt).acquire_owned().await else {
            return PasswordResult::TooManyWaiting;
        };
        // While this request was waiting, an earlier request may have verified the same password.
        if known.is_some() && self.was_correct(name, hash, &password) {
            return PasswordResult::Correct;
        }

        let digest = hmac::sign(&self.key, &message(hash, &password));
        let hash = Arc::clone(hash);
        let compared = spawn_blocking(move || {
            let is_correct = bcrypt::verify(password.expose_secret(), hash.expose_secret()).unwrap_or(false);
            // The permits are held until bcrypt has ended, even if the client has disconnected.
            drop((permit, waiting));
            is_correct
        });
        if !compared.await.unwrap_or(false) || known.is_none() {
            return PasswordResult::Wrong;
        }

        self.correct.lock().unwrap_or_else(PoisonError::into_inner).insert(name.to_owned(), digest);
        PasswordResult::Correct
    }

    /// Whether this is the last correct password of the user. The digests are compared in constant time.
    fn was_correct(&self, name: &str, hash: &SecretString, password: &SecretString) -> bool {
        let correct = self.correct.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(digest) = correct.get(name) else { return false };
        hmac::verify(&self.key, &message(hash, password), digest.as_ref()).is_ok()
    }

    /// Counts a password of this client as waiting, until the permit is dropped. `None` if too many are.
    fn start_waiting(&self, client: IpAddr) -> Option<OwnedSemaphorePermit> {
        let mut waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        waiting.retain(|_, limit| limit.available_permits() < MAX_WAITING);
        let limit = waiting.entry(client).or_insert_with(|| Arc::new(Semaphore::new(MAX_WAITING)));
        Arc::clone(limit).try_acquire_owned().ok()
    }

    /// Returns the number that selects which user's hash is checked for an unknown `name`. A name always gets the same number, and a client
    /// cannot predict it.
    fn seed(&self, name: &str) -> u64 {
        let digest = hmac::sign(&self.key, name.as_bytes());
        digest.as_ref().first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes))
    }
}

/// Joins a hash and a password into the input of a digest. All hashes have the same length, so no two pairs give the same input.
fn message(hash: &SecretString, password: &SecretString) -> Vec<u8> {
    [hash.expose_secret(), password.expose_secret()].concat().into_bytes()
}

/// User and password from the header `Authorization: Basic …`. `None` if it is missing or malformed.
pub(super) fn credentials(headers: &HeaderMap) -> Option<(String, SecretString)> {
    let text = headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    let (scheme, token) = text.split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return None;
    }
    let pair = String::from_utf8(STANDARD.decode(token.trim()).ok()?).ok()?;
    let (name, password) = pair.split_once(':')?;
    Some((name.to_owned(), SecretString::from(password)))
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::pin::Pin;
    use std::task::Poll;

    use super::*;

    const CLIENT: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);
    const OTHER_CLIENT: IpAddr = IpAddr::V6(std::net::Ipv6Addr::LOCALHOST);

    fn users(directory: &std::path::Path) -> Users {
        let path = directory.join("web.yml");
        let hash = |password| bcrypt::hash(password, 4).unwrap();
        let text = format!("basic_auth_users: {{alice: {}, bob: {}}}", hash("wonder"), hash("builder"));

        std::fs::write(&path, text).unwrap();
        rce_config::web_config::read(&path).outcome.unwrap().users
    }

    async fn check(checker: &PasswordChecker, users: &Users, name: &str, password: &str) -> PasswordResult {
        checker.check(users, name, password.into(), CLIENT).await
    }

    /// Polls `check` once, and returns whether it is still pending.
    async fn poll_once<F: Future>(check: &mut Pin<Box<F>>) -> bool {
        poll_fn(|cx| Poll::Ready(check.as_mut().poll(cx).is_pending())).await
    }

    #[tokio::test]
    async fn accepts_only_the_password_of_the_user() {
        let directory = tempfile::tempdir().unwrap();
        let users = users(directory.path());
        let checker = PasswordChecker::new();

        for _ in 0..2 {
            for (name, password, expected) in [
                ("alice", "wonder", PasswordResult::Correct),
                ("bob", "builder", PasswordResult::Correct),
                ("alice", "builder", PasswordResult::Wrong),
                ("alice", "", PasswordResult::Wrong),
                ("carol", "wonder", PasswordResult::Wrong),
                ("carol", "builder", PasswordResult::Wrong),
                ("", "", PasswordResult::Wrong),
            ] {
                assert_eq!(check(&checker, &users, name, password).await, expected, "{name} {password}");
            }
        }
    }

    #[tokio::test]
    async fn known_password_does_not_wait_for_bcrypt() {
        let directory = tempfile::tempdir().unwrap();
        let first = users(directory.path());
        let checker = PasswordChecker::new();
        assert_eq!(check(&checker, &first, "alice", "wonder").await, PasswordResult::Correct);

        let permit = Arc::clone(&checker.bcrypt).acquire_owned().await.unwrap();
        assert_eq!(check(&checker, &first, "alice", "wonder").await, PasswordResult::Correct);

        // An unknown user waits like a known one, and so does the correct password where the hash has changed.
        let changed = users(directory.path());
        for (users, name) in [(&first, "carol"), (&first, "bob"), (&changed, "alice")] {
            let is_pending = poll_once(&mut Box::pin(check(&checker, users, name, "wonder"))).await;
            assert!(is_pending, "{name}");
        }

        drop(permit);
        assert_eq!(check(&checker, &changed, "alice", "wonder").await, PasswordResult::Correct);
    }

    #[tokio::test]
    async fn limits_waiting_passwords_of_each_address() {
        let directory = tempfile::tempdir().unwrap();
        let users = users(directory.path());
        let checker = PasswordChecker::new();
        let permit = Arc::clone(&checker.bcrypt).acquire_owned().await.unwrap();

        let mut waiting = Vec::new();
        for _ in 0..MAX_WAITING {
            let mut login = Box::pin(checker.check(&users, "alice", "wonder".into(), CLIENT));
            let is_pending = poll_once(&mut login).await;
            assert!(is_pending);
            waiting.push(login);
        }

        assert_eq!(check(&checker, &users, "alice", "wonder").await, PasswordResult::TooManyWaiting);

        let mut other = Box::pin(checker.check(&users, "bob", "builder".into(), OTHER_CLIENT));
        let is_pending = poll_once(&mut other).await;
        assert!(is_pending);

        // Clients that disconnect are no longer counted.
        drop(waiting);
        drop(permit);
        assert_eq!(other.await, PasswordResult::Correct);
        assert_eq!(check(&checker, &users, "alice", "wonder").await, PasswordResult::Correct);

        let _permit = checker.start_waiting(OTHER_CLIENT);
        assert_eq!(checker.waiting.lock().unwrap().keys().collect::<Vec<_>>(), [&OTHER_CLIENT]);
    }

    #[test]
    fn reads_credentials_from_basic_authorization_only() {
        let read = |text: &str| {
            let headers = HeaderMap::from_iter([(header::AUTHORIZATION, text.parse().unwrap())]);
            credentials(&headers).map(|(name, password)| (name, password.expose_secret().to_owned()))
        };

        assert_eq!(read("Basic YTpiOmM="), Some(("a".to_owned(), "b:c".to_owned())));
        assert_eq!(read("bASIC YTo="), Some(("a".to_owned(), String::new())));

        for text in ["", "Basic", "Basic ", "Basic !", "Basic YQ==", "Basic /zo=", "Bearer YTpi"] {
            assert_eq!(read(text), None, "{text}");
        }
    }
}
