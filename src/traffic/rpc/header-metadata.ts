import { unlessThrown } from '../../base/core/returned.js';
import { notEncodable } from './errors.js';
import { formatMetadata, warnOfDropped, type Metadata } from './metadata.js';

/** Fields that describe one message or connection. Metadata has them when a handler passes all of its own on. */
const OWN_FIELDS =
  /^(:|grpc-(?!trace-bin$|tags-bin$)|connect-(protocol-version|timeout-ms|\w+-encoding)$|(connection|content-(type|encoding|length)|expect|host|http2-settings|keep-alive|proxy-connection|te|timeout-ms|transfer-encoding|upgrade)$)/;

/** The metadata among header fields. Values of names that end in `-bin` stay base64, and get their padding. */
export function metadataOf(fields: Readonly<Record<string, unknown>>): Metadata {
  const metadata: Metadata = {};
  for (const name in fields) {
    if (OWN_FIELDS.test(name)) continue;
    const value = String(fields[name]);
    metadata[name] = name.endsWith('-bin') ? value.split(',').map(padded).join() : value;
  }
  return metadata;
}

function padded(base64: string): string {
  const text = base64.trim();
  return text.padEnd(4 * Math.ceil(text.length / 4), '=');
}

/** Adds metadata to header fields. @throws InvalidOptionError */
export function withMetadata(fields: Record<string, unknown>, metadata: Readonly<Metadata>): Record<string, string> {
  formatMetadata(metadata); // which checks it
  for (const name in metadata) {
    if (OWN_FIELDS.test(name)) {
      if (name.startsWith('grpc-')) warnOfDropped(name, 'gRPC reserves names that begin with grpc-; rename it');
      continue;
    }
    const value = String(metadata[name]).trim(); // HTTP/2 drops a field with space at an end
    // Go does not split at commas.
    fields[name] = name.endsWith('-bin') && value.includes(',') ? value.split(/ *, */) : value;
  }
  return fields as Record<string, string>;
}

/** The same for the answer of a handler. @throws RequestError with code `internal`: the call has happened */
export function checkedFields(fields: Record<string, unknown>, metadata: Metadata): Record<string, string> {
  try {
    return withMetadata(fields, metadata);
  } catch (cause) {
    throw notEncodable('metadata', cause);
  }
}

/** An error must reach the caller also when its metadata cannot. */
export function unlessInvalid(metadata: Metadata): Metadata {
  return unlessThrown(() => withMetadata({}, metadata)) === undefined ? {} : metadata;
}

/** Header fields, in which a name may come several times. */
export type HeaderList = [name: string, value: string][];
