//! TLS as libpq's `sslmode` and certificate options define it.

use std::path::Path;
use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{self, CryptoProvider};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme, version};
use tokio_postgres_rustls::MakeRustlsConnect;
use x509_cert::der::oid::db::{rfc4519::CN, rfc5280::ID_CE_SUBJECT_ALT_NAME};
use x509_cert::der::{Decode, Encode};
use x509_cert::{Certificate, TbsCertificate};

use super::settings::{Mode, Settings};

#[expect(deprecated, reason = "the other provider takes minutes to compile")]
fn provider() -> Arc<crypto::CryptoProvider> {
    crypto::ring::default_provider().into()
}

/// Builds the TLS connector for these settings.
pub fn connector(settings: &Settings) -> Result<MakeRustlsConnect, String> {
    let provider = provider();
    let mut versions = Vec::new();
    if settings.get("ssl_min_protocol_version") != Some("TLSv1.3") {
        versions.push(&version::TLS12);
    }
    if settings.get("ssl_max_protocol_version") != Some("TLSv1.2") {
        versions.push(&version::TLS13);
    }
    let builder = ClientConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&versions)
        .map_err(|error| error.to_string())?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier::new(settings, provider.clone())?));
    let mut config = match settings.file("sslcert", ".postgresql/postgresql.crt") {
        Some(certificate) => {
            let file = settings.file("sslkey", ".postgresql/postgresql.key");
            let file = file.ok_or("the client certificate has no key; set sslkey (PGSSLKEY)")?;
            let key =
                PrivateKeyDer::from_pem_slice(read(&file)?.as_bytes()).map_err(|error| unreadable(&file, &error))?;
            let key = provider.key_provider.load_private_key(key).map_err(|error| unreadable(&file, &error))?;
            let identity = CertifiedKey::new(read_pem(&certificate)?, key);
            builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity)))
        }
        None => builder.with_no_client_auth(),
    };
    config.enable_sni = settings.get("sslsni") != Some("0");
    config.alpn_protocols = vec![b"postgresql".to_vec()];
    Ok(MakeRustlsConnect::new(config))
}

fn unreadable(file: &Path, error: &dyn std::fmt::Display) -> String {
    format!("cannot use {}: {error}; give an unencrypted PEM file", file.display())
}

fn read(file: &Path) -> Result<String, String> {
    lookback_command::read(file).map_err(|error| unreadable(file, &error))
}

fn read_pem<T: PemObject>(file: &Path) -> Result<Vec<T>, String> {
    match T::pem_slice_iter(read(file)?.as_bytes()).collect::<Result<Vec<T>, _>>() {
        Ok(all) if all.is_empty() => Err(unreadable(file, &"no items found")),
        read => read.map_err(|error| unreadable(file, &error)),
    }
}

#[derive(Debug)]
struct Verifier {
    provider: Arc<CryptoProvider>,
    roots: Vec<CertificateDer<'static>>,
    /// Verifies the certificate chain. `None` if `sslmode` is weaker than `verify-ca` and there are no root
    /// certificates: libpq then encrypts without authenticating the server.
    chain: Option<Arc<WebPkiServerVerifier>>,
    checks_name: bool,
}

impl Verifier {
    fn new(settings: &Settings, provider: Arc<CryptoProvider>) -> Result<Self, String> {
        let roots = match settings.file("sslrootcert", ".postgresql/root.crt") {
            Some(file) if file == Path::new("system") => Some(rustls_native_certs::load_native_certs().certs),
            Some(file) => Some(read_pem(&file)?),
            None if settings.mode < Mode::VerifyCa => None,
            None => {
                return Err(
                    "this sslmode needs root certificates; set sslrootcert (PGSSLROOTCERT) to a file or to system"
                        .to_owned(),
                );
            }
        };
        let mut chain = None;
        if let Some(roots) = &roots {
            let mut store = RootCertStore::empty();
            store.add_parsable_certificates(roots.iter().cloned());
            let revoked = settings.file("sslcrl", ".postgresql/root.crl");
            let built = WebPkiServerVerifier::builder_with_provider(Arc::new(store), provider.clone())
                .with_crls(revoked.map_or(Ok(Vec::new()), |file| read_pem(&file))?)
                .build();
            chain = Some(built.map_err(|error| format!("sslrootcert or sslcrl: {error}"))?);
        }
        Ok(Self { provider, roots: roots.unwrap_or_default(), chain, checks_name: settings.mode == Mode::VerifyFull })
    }
}

fn parse(certificate: &CertificateDer<'_>) -> Result<TbsCertificate, Error> {
    let parsed = Certificate::from_der(certificate).map_err(|_| CertificateError::BadEncoding)?;
    Ok(parsed.tbs_certificate().clone())
}

/// Whether the certificate has no alternative names and its common name matches `host`. libpq accepts such a
/// certificate.
fn has_common_name(certificate: &TbsCertificate, host: &str) -> bool {
    let mut extensions = certificate.extensions().into_iter().flatten();
    let mut attributes = certificate.subject().iter();
    let wildcard = host.split_once('.').map(|(_, domain)| format!("*.{domain}"));
    let mut accepted = wildcard.as_deref().into_iter().chain([host]);
    !extensions.any(|it| it.extn_id == ID_CE_SUBJECT_ALT_NAME)
        && attributes
            .find(|it| it.oid == CN)
            .is_some_and(|name| accepted.any(|it| name.value.value().eq_ignore_ascii_case(it.as_bytes())))
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        use CertificateError::{Expired, NotValidForName, NotValidForNameContext};
        let Some(chain) = &self.chain else {
            return Ok(ServerCertVerified::assertion());
        };
        let parsed = parse(certificate)?;
        if parsed.issuer() == parsed.subject() && self.roots.iter().any(|it| it == certificate) {
            // The certificate is self-signed and is itself a trusted root. Unlike OpenSSL, webpki rejects a CA
            // certificate as a server's certificate, so its validity period is checked here.
            let [from, until] =
                [parsed.validity().not_before, parsed.validity().not_after].map(|it| it.to_unix_duration().as_secs());
            if !(from..=until).contains(&now.as_secs()) {
                return Err(Expired.into());
            }
        } else {
            match chain.verify_server_cert(certificate, intermediates, name, ocsp, now) {
                // The name is checked last, so the chain is valid.
                Err(Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. })) => {}
                verified => return verified,
            }
        }
        if self.checks_name && !has_common_name(&parsed, &name.to_str()) {
            rustls::client::verify_server_name(&ParsedCertificate::try_from(certificate)?, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, certificate, signed, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        // Uses the raw public key: webpki cannot read the version 1 certificates that `openssl x509 -req` writes.
        let key = parse(certificate)?.subject_public_key_info().to_der().map_err(|_| CertificateError::BadEncoding)?;
        crypto::verify_tls13_signature_with_raw_key(
            message,
            &key.into(),
            signed,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};

    use super::*;

    fn params(common_name: &str, names: &[&str]) -> CertificateParams {
        let names: Vec<String> = names.iter().map(|it| (*it).to_owned()).collect();
        let mut params = CertificateParams::new(names).unwrap();
        params.distinguished_name.push(DnType::CommonName, common_name);
        params
    }

    #[test]
    fn each_mode_checks_what_libpq_checks() {
        let (root_key, key) = (KeyPair::generate().unwrap(), KeyPair::generate().unwrap());
        let mut authority = params("db", &[]);
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let root = authority.self_signed(&root_key).unwrap();
        let mut old = params("old", &["db"]);
        old.not_after = rcgen::date_time_ymd(2000, 1, 1);
        let expired_root = old.self_signed(&key).unwrap();
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, root.pem() + &expired_root.pem()).unwrap();
        let issuer = Issuer::new(authority, root_key);
        let signed = |params: CertificateParams| params.signed_by(&key, &issuer).unwrap();
        for (description, certificate, is_chain_valid, name_matches) in [
            ("right", signed(params("x", &["db"])), true, true),
            ("common name only", signed(params("DB", &[])), true, true),
            ("other common name", signed(params("x", &[])), true, false),
            ("other name", signed(params("db", &["x"])), true, false),
            ("its own root", root, true, true),
            ("expired root", expired_root, false, true),
            ("expired", signed(old), false, true),
            ("other issuer and name", params("x", &["x"]).self_signed(&key).unwrap(), false, false),
        ] {
            let accepts = |mode: &str| {
                let url = format!("sslmode={mode} sslrootcert='{}'", file.path().display());
                let settings = Settings::resolve(&url, &|_| None).unwrap();
                let verifier = Verifier::new(&settings, provider()).unwrap();
                verifier
                    .verify_server_cert(certificate.der(), &[], &"db".try_into().unwrap(), &[], UnixTime::now())
                    .is_ok()
            };
            assert_eq!(
                ["require", "verify-ca", "verify-full"].map(accepts),
                [is_chain_valid, is_chain_valid, is_chain_valid && name_matches],
                "{description}"
            );
        }
    }
}
