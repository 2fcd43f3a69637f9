import { checkOptionKeys } from '../../core/index.js';
import { checkToken, fieldValue, type HttpRequest } from './http-request.js';

/** Options of {@link headerKey}. */
export interface HeaderKeyOptions {
  /**
   * For host names: takes only the label before the last dot, `example` of `www.Example.com:8080`, as
   * `use_domain_only` of HAProxy. Not for IP addresses or domains such as `co.uk`.
   *
   * @defaultValue false
   */
  readonly domainOnly?: boolean;
}

/**
 * Uses the value of a header field as the key, as HAProxy's `balance hdr(name)`. Several values are joined to one key.
 * Without the field there is no key.
 *
 * @throws InvalidOptionError for an invalid name; the function that it returns never throws
 */
export function headerKey(
  name: string,
  options: HeaderKeyOptions = {},
): (request: Pick<HttpRequest, 'headers'>) => string | undefined {
  const { domainOnly = false } = checkOptionKeys('headerKey', options, 'domainOnly');
  const field = checkToken('header', name).toLowerCase();
  return ({ headers }) => {
    const value = fieldValue(headers, field) ?? '';
    return (domainOnly ? domainOf(value) : value) || undefined;
  };
}

function domainOf(host: string): string {
  const labels = host.toLowerCase();
  const end = labels.lastIndexOf('.');
  if (end === -1) return labels;
  return labels.slice(0, end).slice(labels.slice(0, end).lastIndexOf('.') + 1);
}
