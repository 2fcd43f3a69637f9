import { readKeyFile } from '../../io/storage/encrypted/key-file.js';
import type { EncryptionOptions } from '../../io/storage/encrypted/keyring.js';
import { wrong } from './shell.js';

/** The options of commands that read journals which may be encrypted. */
export const KEY_OPTIONS = { 'key-file': { type: 'string' }, 'accept-plain': { type: 'boolean' } } as const;

/** Where the keys of a journal are. */
export interface JournalKeys {
  readonly file: string;
  /** Whether part of the journal may be plain, since it was used without encryption before. */
  readonly acceptPlain: boolean;
}

type Values = { readonly 'key-file'?: string | undefined; readonly 'accept-plain'?: boolean | undefined };

/** `null` for a journal without encryption. @throws UsageError */
export function journalKeysOf({ 'key-file': file, 'accept-plain': acceptPlain = false }: Values): JournalKeys | null {
  if (file !== undefined) return { file, acceptPlain };
  if (acceptPlain) throw wrong('--accept-plain needs --key-file');
  return null;
}

/** Reads the keys as they are in the file now. */
export async function readJournalKeys({ file, acceptPlain }: JournalKeys): Promise<EncryptionOptions> {
  return { keys: await readKeyFile(file), acceptPlain };
}
