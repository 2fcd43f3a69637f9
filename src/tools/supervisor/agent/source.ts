import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptionKeys, checkOptions } from '../../../core/options.ts';
import { checkSignal } from '../../../core/waiting/index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { invalidSecret, checkRedacted } from './options.ts';

/** Where agents download a version. */
export interface VersionSource {
  /**
   * The HTTP or HTTPS address of a tar archive, which may be compressed. Its top level becomes the version's folder.
   */
  readonly url: string;
  /** The SHA-256 of the archive: 64 hexadecimal digits, as `sha256sum` prints them. */
  readonly sha256: string;
}

/** Validates a download source. Errors do not show the URL, which may contain a token. @throws InvalidOptionError */
export function checkSource(source: Partial<VersionSource>): VersionSource {
  const { url, sha256 } = checkRedacted(source, () => checkOptions('source', source, 'an object with url and sha256'));
  const parsed = url !== undefined && URL.canParse(url) ? new URL(url) : null;
  if (parsed === null || !/^https?:$/.test(parsed.protocol) || parsed.username + parsed.password !== '')
    throw invalidSecret('url', url, 'an http or https address without a user name and password');
  if (typeof sha256 !== 'string' || !/^[\da-f]{64}$/i.test(sha256))
    throw new InvalidOptionError('sha256', sha256, 'the 64 hexadecimal digits that sha256sum prints for the archive');
  return { url: parsed.href, sha256: sha256.toLowerCase() };
}

/**
 * Validates the options of a deploy, and splits them into call options and a download source.
 *
 * @throws InvalidOptionError
 */
export function checkDeploy(options: (CallOptions & Partial<VersionSource>) | undefined): {
  readonly call: CallOptions;
  readonly source: VersionSource | null;
} {
  const checked = checkOptionKeys('deploy', options, 'signal url sha256') ?? {};
  const source = checked.url === undefined && checked.sha256 === undefined ? null : checkSource(checked);
  return { call: { signal: checkSignal(checked.signal) }, source };
}
