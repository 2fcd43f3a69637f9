import { readKeyFile } from '../../storage/encrypted/key-file.ts';
import type { EncryptionOptions } from '../../storage/encrypted/keyring.ts';
import { usageError } from './shell.ts';

/** The options of commands that read journals which may be encrypted. */
export const KEY_OPTIONS = { 'key-file': { type: 'string' }, 'accept-plain': { type: 'boolean' } } as const;

/** The key file of an encrypted journal. */
export interface JournalKeys {
  readonly file: string;
  /** Whether to also accept unencrypted data, written before encryption was enabled. */
  readonly acceptPlain: boolean;
}

type Values = { readonly 'key-file'?: string | undefined; readonly 'accept-plain'?: boolean | undefined };

/** Parses the key options. Returns `null` for an unencrypted journal. @throws UsageError */
export function parseJournalKeys({
  'key-file': file,
  'accept-plain': acceptPlain = false,
}: Values): JournalKeys | null {
  if (file !== undefined) return { file, acceptPlain };
  if (acceptPlain) throw usageError('--accept-plain needs --key-file');
  return null;
}

/** Reads the current keys from the file. */
export async function readJournalKeys({ file, acceptPlain }: JournalKeys): Promise<EncryptionOptions> {
  return { keys: await readKeyFile(file), acceptPlain };
}
