// With `node --import 'release.js?folder=URL'`, `quorate` resolves to the package in that folder.
import { registerHooks } from 'node:module';

const manifest = `${new URL(import.meta.url).searchParams.get('folder')}package.json`;

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier, /^quorate(\/|$)/.test(specifier) ? { ...context, parentURL: manifest } : context),
});
