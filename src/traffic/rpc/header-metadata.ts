/** Converts between RPC metadata and HTTP headers, for gRPC, Connect and plain HTTP. */
import { tryOrUndefined } from '../../core/callback-results.ts';
import type { Warner } from '../../core/report.ts';
import { notEncodable } from './errors.ts';
import { formatMetadata, warnOfDropped, withLowerCaseNames, type Metadata } from './metadata.ts';

/**
 * Protocol and hop-by-hop headers, which are not metadata. They can appear when a handler forwards all its incoming
 * metadata.
 */
const RESERVED_HEADERS =
  /^(:|grpc-(?!trace-bin$|tags-bin$)|connect-(protocol-version|timeout-ms|\w+-encoding)$|(connection|content-(type|encoding|length)|expect|host|http2-settings|keep-alive|proxy-connection|te|timeout-ms|transfer-encoding|upgrade)$)/;

/** Extracts metadata from headers. Values of `-bin` headers stay in base64, with padding added. */
export function metadataOf(fields: Readonly<Record<string, unknown>>): Metadata {
  const metadata: Metadata = {};
  for (const name in fields) {
    if (RESERVED_HEADERS.test(name)) continue;
    const value = String(fields[name]);
    metadata[name] = name.endsWith('-bin') ? value.split(',').map(padBase64).join() : value;
  }
  return metadata;
}

function padBase64(base64: string): string {
  const text = base64.trim();
  return text.padEnd(4 * Math.ceil(text.length / 4), '=');
}

/** Adds metadata to header fields. @throws InvalidOptionError */
export function withMetadata(
  fields: Record<string, unknown>,
  metadata: Readonly<Metadata>,
  warner: Warner,
): Record<string, string> {
  formatMetadata(metadata); // called only to validate
  for (const name in metadata) {
    if (RESERVED_HEADERS.test(name)) {
      if (name.startsWith('grpc-')) warnOfDropped(warner, name, 'gRPC reserves names that begin with grpc-; rename it');
      continue;
    }
    const value = String(metadata[name]).trim(); // HTTP/2 drops a header with leading or trailing whitespace
    // Send binary values as separate headers, because grpc-go does not split at commas.
    fields[name] = name.endsWith('-bin') && value.includes(',') ? value.split(/ *, */) : value;
  }
  return fields as Record<string, string>;
}

/**
 * Like {@link withMetadata}, for a handler's response.
 *
 * @throws RequestError with code `internal`, although the call has taken effect
 */
export function checkedFields(
  fields: Record<string, unknown>,
  metadata: Metadata,
  warner: Warner,
): Record<string, string> {
  try {
    return withMetadata(fields, withLowerCaseNames(metadata), warner);
  } catch (cause) {
    throw notEncodable('metadata', cause);
  }
}

/** Returns the metadata, or none if it is invalid, so that the error for that mistake can still be sent. */
export function validOrEmpty(metadata: Metadata): Metadata {
  const lowerCased = withLowerCaseNames(metadata);
  return tryOrUndefined(() => formatMetadata(lowerCased)) === undefined ? {} : lowerCased;
}

/** Headers as name-value pairs. A name may repeat. */
export type HeaderList = [name: string, value: string][];

/** Converts metadata to headers. @throws RequestError with code `internal` for metadata that is not valid */
export function headerListOf(metadata: Metadata, warner: Warner, prefix = ''): HeaderList {
  const fields = Object.entries(checkedFields({}, metadata, warner));
  return fields.flatMap(([name, values]): HeaderList => [values].flat().map((value) => [prefix + name, value]));
}
