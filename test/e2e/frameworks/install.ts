import { installPackages } from '../../../scripts/bench-packages.js';

/** Installs the packages of this folder unless they are there. Import them only afterwards, with `import()`. */
export function installFrameworks(): void {
  installPackages(new URL('./', import.meta.url));
}
