import { usageError, type parseOptions } from '../shell.ts';

/** The options of `cluster start` that control access to `--etcd-port`. */
export const ETCD_OPTIONS = {
  'etcd-host': { type: 'string' },
  'etcd-url': { type: 'string' },
  'etcd-cert-file': { type: 'string' },
  'etcd-key-file': { type: 'string' },
  'etcd-ca-file': { type: 'string' },
} as const;

/** The address and TLS files of the etcd server. */
export interface EtcdAccess {
  readonly host: string;
  readonly advertiseUrl: string | undefined;
  readonly tls: { readonly cert: string; readonly key: string; readonly ca: string | undefined } | null;
}

type Values = ReturnType<typeof parseOptions<typeof ETCD_OPTIONS>>['values'] & {
  readonly [Name in 'etcd-port' | 'http-port' | 'token-file']?: string | undefined;
};

/** Parses the `--etcd-*` options, and checks that they fit together. @throws UsageError */
export function parseEtcdAccess(values: Values): EtcdAccess {
  const { 'etcd-host': host, 'etcd-cert-file': cert, 'etcd-key-file': key, 'etcd-ca-file': ca } = values;
  const [firstOption, hasToken] = [Object.keys(ETCD_OPTIONS).find((name) => name in values), 'token-file' in values];
  if (firstOption !== undefined && !('etcd-port' in values)) throw usageError(`--${firstOption} needs --etcd-port`);
  const tls = cert !== undefined && key !== undefined ? { cert, key, ca } : null;
  if (tls === null && (cert ?? key ?? ca) !== undefined)
    throw usageError('TLS for clients of etcd needs both --etcd-cert-file and --etcd-key-file');
  if (host !== undefined && !hasToken && ca === undefined)
    throw usageError('--etcd-host needs --token-file or --etcd-ca-file, since other machines may reach the port');
  if (ca !== undefined && hasToken && !('http-port' in values))
    throw usageError('with --etcd-ca-file, etcd clients use a certificate instead of a token; leave out --token-file');
  return { host: host ?? '127.0.0.1', advertiseUrl: values['etcd-url'], tls };
}
