import type { Journal, ReplayItem, ReplayOptions } from '../../core/journal.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { CheckpointCipher } from './checkpoint-cipher.ts';
import { Keyring, type EncryptionOptions } from './keyring.ts';
import { RecordCipher } from './record-cipher.ts';

/** The record and checkpoint ciphers for one set of keys. */
export class Ciphers {
  readonly records: RecordCipher;
  readonly checkpoints: CheckpointCipher;
  readonly newestKeyId: string;

  /** @param call - the name of the public function, for error messages */
  constructor(call: string, options: EncryptionOptions) {
    const keys = new Keyring(checkOptionKeys(call, options, 'keys acceptPlain'));
    this.records = new RecordCipher(keys);
    this.checkpoints = new CheckpointCipher(keys);
    this.newestKeyId = keys.newestId;
  }

  /** Decrypts the items of a journal replay. */
  async *open(items: AsyncIterable<ReplayItem>): AsyncGenerator<ReplayItem, void, void> {
    for await (const item of items) {
      if (item.type === 'record') yield { type: 'record', record: this.records.open(item.record) };
      else yield { ...item, chunks: this.checkpoints.open(item.group, item.chunks) };
    }
  }
}

/**
 * Decrypts the replay of a backup of an encrypted journal, for `seedNewCluster` from `quorate/raft`.
 *
 * @throws InvalidOptionError for invalid options. Reading the replay throws the same errors as reading an
 * `EncryptedJournal`
 */
export function decryptReplay(source: Pick<Journal, 'replay'>, options: EncryptionOptions): Pick<Journal, 'replay'> {
  const ciphers = new Ciphers('decryptReplay', options);
  return { replay: (replayOptions?: ReplayOptions) => ciphers.open(source.replay(replayOptions)) };
}
