// With `node --import 'release.js?folder=URL'`, `quorate` resolves to the package in that folder.
import { register } from 'node:module';
import { isMainThread } from 'node:worker_threads';

const manifest = `${new URL(import.meta.url).searchParams.get('folder')}package.json`;

if (isMainThread) register(import.meta.url);

/** @type {import('node:module').ResolveHook} */
export const resolve = (specifier, context, next) =>
  next(specifier, /^quorate(\/|$)/.test(specifier) ? { ...context, parentURL: manifest } : context);
