/** Reloads TLS certificates when their files change, so that a renewal needs no restart. */
import { X509Certificate } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Cancel, Clock } from '../../../core/clock.ts';
import { INTERNALS } from '../../../core/copies.ts';
import { readTextFile } from '../../../core/node/text-file.ts';
import { normalizePem } from '../../../core/pem.ts';
import { reasonOf } from '../../../core/reason.ts';
import { type LogOptions, Reporter } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import type { TcpTransport } from '../../../transport/tcp.ts';
import type { TlsOptions } from '../../../transport/tcp/tls-options.ts';
import { every } from '../../../host/requests/every.ts';

/** The paths of PEM files, by the TLS option that each holds. */
export type TlsFiles = { readonly [Name in 'ca' | 'cert' | 'key']?: string | undefined };
type Contents = Partial<Record<keyof TlsFiles, string>>;
type Options = LogOptions & { readonly clock?: Clock };

/**
 * How often the files are polled. `fs.watch` would miss swapped symbolic links, as in Kubernetes, and changes on
 * network volumes.
 */
const POLL_MS = 1000;

/**
 * After how many consecutive failed reloads a warning is logged. A renewal replaces the files one by one, so a few
 * failures are normal.
 */
const WARN_AFTER_FAILURES = 10;

/** Applies renewed certificate files. While they are incomplete or invalid, the previous certificates stay in use. */
export class TlsReloader {
  readonly #files: TlsFiles;
  readonly #apply: (contents: Contents) => void;
  readonly #reporter: Reporter;
  #lastRead: Contents | undefined;
  #lastApplied: Contents | undefined;
  #failures = 0;
  #isReading = false;
  readonly stop: Cancel;

  /** @param apply - throws if the contents are unusable, such as a key that does not match the certificate */
  constructor(files: TlsFiles, apply: (contents: Contents) => void, options: Options = {}) {
    this.#files = files;
    this.#apply = apply;
    this.#reporter = new Reporter(options);
    this.stop = every(options.clock ?? systemClock, POLL_MS, () => this.poll());
  }

  /**
   * Applies new contents only once two consecutive polls agree, since a chain may be written one certificate at a time.
   */
  async poll(): Promise<void> {
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      const previous = this.#lastRead;
      const contents = (this.#lastRead = await readFiles(this.#files));
      if (isDeepStrictEqual(contents, previous) && !isDeepStrictEqual(contents, this.#lastApplied)) {
        checkContents(contents);
        this.#apply(contents);
        this.#lastApplied = contents;
      }
      this.#failures = 0;
    } catch (cause) {
      if (++this.#failures !== WARN_AFTER_FAILURES) return;
      const paths = Object.values(this.#files).filter(Boolean).join(', ');
      const message = `${reasonOf(cause)}; check ${paths}. The previous certificates stay in use`;
      this.#reporter.warn('invalid-option', `certificates were not renewed: ${message}`);
    } finally {
      this.#isReading = false;
    }
  }
}

/** Reads the PEM files. Skips pipes, which can be read only once. */
async function readFiles(files: TlsFiles): Promise<Contents> {
  const contents: Contents = {};
  for (const name of ['ca', 'cert', 'key'] as const) {
    const path = files[name];
    if (path !== undefined && (await stat(path)).isFile()) contents[name] = normalizePem(await readTextFile(path));
  }
  return contents;
}

/** Rejects files that would load, but make handshakes fail. */
function checkContents(contents: Contents): void {
  for (const [name, text] of Object.entries(contents)) {
    const rest = text.replace(/-----BEGIN ([A-Z0-9 ]+)-----[^-]+-----END \1-----/g, '');
    if (/^-----B|^-{1,5}$/m.test(rest)) throw new Error(`the ${name} file has an incomplete PEM block`);
  }
  if (contents.cert === undefined) return;
  const { validFrom, validTo } = new X509Certificate(contents.cert);
  if (Date.now() < Date.parse(validFrom) || Date.now() > Date.parse(validTo))
    throw new Error(`the certificate is valid only from ${validFrom} to ${validTo}`);
}

/** TLS options that were read from files. */
type TlsFromFiles = TlsOptions & { readonly [INTERNALS]?: { readonly files: TlsFiles } };

/** Records the files that TLS options were read from, for {@link reloadingTls}. */
export function fromFiles(tls: TlsOptions, files: TlsFiles): TlsOptions {
  return Object.defineProperty(tls, INTERNALS, { value: { files } });
}

/** Renews the transport's certificates until it closes, if they came from files. */
export function reloadingTls(
  transport: TcpTransport,
  options: Options & { readonly tls?: TlsFromFiles },
): TcpTransport {
  const { tls } = options;
  const files = tls?.[INTERNALS]?.files;
  if (tls === undefined || files === undefined) return transport;
  const { stop } = new TlsReloader(files, (contents) => transport.renewTls({ ...tls, ...contents }), options);
  const close = transport.close.bind(transport);
  return Object.assign(transport, { close: () => close().finally(stop) });
}
