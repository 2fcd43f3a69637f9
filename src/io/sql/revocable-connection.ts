/** Wraps a pooled connection so that it can be taken away from a call that has timed out or been aborted. */
import { deferred } from '../../base/waiting/index.js';
import type { SqlConnection, SqlDialect } from './database.js';
import { abandonedError } from './leased-connection.js';
import { isUnconfirmedNotice, unconfirmedError } from './postgres-errors.js';

/** A `pg` client, which emits the server's notices. */
type NoticeSource = Partial<Record<'on' | 'off', (event: 'notice', listener: (notice: object) => void) => unknown>>;

/**
 * Matches a statement's first word, after which the identifying tag is inserted as a comment. MySQL commits stay
 * untagged, so that they are never killed while waiting for a replica.
 */
const FIRST_WORD = { postgres: /^\s*\w+/, mysql: /^\s*(?!COMMIT|ROLLBACK)\w+/ };

/**
 * A connection that can be revoked from its user. Tags its statements, so that they can be found and killed on the
 * server.
 */
export class RevocableConnection implements SqlConnection {
  /** Whether the connection has run CREATE or ALTER, which may take arbitrarily long. */
  hasRunDdl = false;
  readonly #connection: SqlConnection;
  readonly #notices: NoticeSource | undefined;
  readonly #firstWord: RegExp;
  readonly #tag: string;
  readonly #released = deferred<true>();
  readonly #rejections = new Set<(reason: unknown) => void>();
  #isReleased = false;
  /** Whether PostgreSQL has reported a commit that its synchronous standby did not confirm. */
  #isUnconfirmed = false;

  constructor(connection: SqlConnection, dialect: SqlDialect, tag: string) {
    this.#connection = connection;
    this.#firstWord = dialect === 'mysql' ? FIRST_WORD.mysql : FIRST_WORD.postgres;
    this.#tag = tag;
    this.#notices = dialect === 'postgres' ? (connection.driver as NoticeSource | undefined) : undefined;
    this.#notices?.on?.('notice', this.#onNotice);
  }

  /** Resolves when the connection is released. */
  get released(): Promise<true> {
    return this.#released.promise;
  }

  sessionId(): unknown {
    return this.#connection.sessionId?.();
  }

  async query(text: string, values: unknown[]): Promise<unknown> {
    if (this.#isReleased) throw abandonedError();
    this.hasRunDdl ||= /^(CREATE|ALTER) /.test(text);
    const tagged = text.replace(this.#firstWord, `$& /* ${this.#tag} */`);
    const { promise, resolve, reject } = deferred<unknown>();
    Promise.resolve(this.#connection.query(tagged, values)).then(resolve, reject);
    this.#rejections.add(reject);
    try {
      const result = await promise;
      if (this.#isUnconfirmed) throw unconfirmedError();
      return result;
    } finally {
      this.#rejections.delete(reject);
    }
  }

  /**
   * Releases the connection; further calls do nothing. Rejects running statements, which some drivers would never
   * answer.
   */
  release(isBroken: boolean): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#notices?.off?.('notice', this.#onNotice);
    this.#released.resolve(true);
    for (const reject of this.#rejections) reject(abandonedError());
    this.#connection.release(isBroken);
  }

  readonly #onNotice = (notice: object): void => {
    this.#isUnconfirmed ||= isUnconfirmedNotice(notice);
  };
}
