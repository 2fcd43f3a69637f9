import {
  escapeBytes,
  fieldValue,
  headerKey,
  hasGetMethod,
  splitTarget,
  type HttpRequest,
} from '../../../balancer/keys/http-request.ts';

/** Routes requests to a group of servers. A request must match every condition that the rule sets. */
export interface ContentRule<Group> {
  /** The host without its port: `shop.example`, or `*.example` for all subdomains. */
  readonly host?: string;
  /**
   * A path prefix, such as `/v2/`. Paths are normalized first, so the prefix `/café/` also matches `/caf%C3%A9/` and
   * `/a/../café/`.
   */
  readonly path?: string;
  /** The headers that the request must have, by name. Each value must match exactly. */
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * A language tag. The rule matches if the request's `Accept-Language` ranks this language highest among the languages
   * of all rules. `de` also matches `de-CH`.
   */
  readonly language?: string;
  /** The value to return on a match, such as a `reverseProxy`, a `balancedFetch` or a client. */
  readonly group: Group;
}

type Matcher = (request: HttpRequest) => boolean;

/**
 * Returns a function that routes a request to the group of the first matching rule, or else to the fallback. It accepts
 * both `fetch` and Node.js requests.
 *
 * @throws InvalidOptionError
 */
export function groupByContent<Group>(
  rules: Iterable<ContentRule<Group>>,
  fallback: Group,
): (request: HttpRequest) => Group {
  const all = [...rules];
  const languages = all.flatMap(({ language }) => (language === undefined ? [] : [language.toLowerCase()]));
  const matchers = all.map((rule) => createMatchers(rule, languages));
  return (request) => {
    const index = matchers.findIndex((ruleTests) => ruleTests.every((test) => test(request)));
    return index === -1 ? fallback : all[index]!.group;
  };
}

function createMatchers(
  { host, path, headers = {}, language }: ContentRule<unknown>,
  languages: readonly string[],
): Matcher[] {
  const matchers = Object.entries(headers).map(([name, value]): Matcher => {
    const field = headerKey(name);
    return (request) => field(request) === value;
  });
  if (path !== undefined) {
    // Append a dummy `x` while normalising, so that a prefix such as `/.` is not removed as a dot segment.
    const start = normalizePath(`${path}x`).slice(0, -1);
    matchers.push((request) => pathOf(request).startsWith(start));
  }
  if (host !== undefined) {
    const pattern = normalizeHost(host);
    matchers.push((request) => matchesHost(pattern, hostOf(request)));
  }
  if (language !== undefined) {
    const accepted = headerKey('accept-language');
    matchers.push((request) => bestLanguage(accepted(request) ?? '', languages) === language.toLowerCase());
  }
  return matchers;
}

function pathOf({ url = '/' }: HttpRequest): string {
  return normalizePath(escapeBytes(splitTarget(url).path));
}

/**
 * Normalises a path: resolves dot segments, and decodes each escape to one character. `%2F` is not a slash, so it stays
 * encoded.
 */
function normalizePath(path: string): string {
  if (!path.startsWith('/')) return path;
  const { pathname, search } = new URL(`http://host${path}`); // with a host in front, `//a` parses as a path
  return (pathname + search).replace(/%([\da-f]{2})/gi, (escape, hex: string) =>
    /2f|25|3f/i.test(hex) ? escape.toUpperCase() : String.fromCharCode(parseInt(hex, 16)),
  );
}

/**
 * Returns the request's host without the port. A host in the request target overrides the `Host` header (RFC 9112). For
 * a fetch `Request`, whose URL always has a host, the header comes first.
 */
function hostOf({ url = '/', headers }: HttpRequest): string {
  const { authority } = splitTarget(url);
  const field = fieldValue(headers, 'host');
  const host = hasGetMethod(headers) ? field || authority : (authority ?? fieldValue(headers, ':authority') ?? field);
  return normalizeHost(host?.replace(/:\d*$/, '') ?? '');
}

function normalizeHost(host: string): string {
  return host.toLowerCase().replace(/\.$/, '');
}

function matchesHost(pattern: string, host: string): boolean {
  return pattern.startsWith('*.') ? host.endsWith(pattern.slice(1)) : host === pattern;
}

/**
 * Returns the entry of `languages` that an `Accept-Language` header ranks highest. Ties go to the first in the header.
 */
function bestLanguage(field: string, languages: readonly string[]): string | undefined {
  const ranges = field.toLowerCase().split(',').map(rangeOf);
  const ranked = ranges.filter(({ quality }) => quality > 0).sort((a, b) => b.quality - a.quality);
  for (const { name } of ranked) {
    const match = languages.find((language) => name === language || name.startsWith(`${language}-`));
    if (match !== undefined) return match;
  }
  return undefined;
}

function rangeOf(text: string): { readonly name: string; readonly quality: number } {
  const [name = '', ...parameters] = text.split(';').map((part) => part.trim());
  const quality = parameters.find((parameter) => parameter.startsWith('q='));
  return { name, quality: quality === undefined ? 1 : Number(quality.slice(2)) || 0 };
}
