/**
 * The entry point of the playground. `npm run site` bundles it into one script, so that the page also works from
 * `file:` URLs.
 */
import { LockTab } from './lock/tab.ts'; // first, because this order of modules compresses best
import { BalancingTab } from './balancing/tab.ts';
import { ClusterTab } from './cluster/tab.ts';

/** A tab of the playground. */
interface Tab {
  readonly element: HTMLElement;
  /** Advances the simulation by `elapsedMs` of real time, and redraws. */
  frame(elapsedMs: number): void;
  /** Handles a keyboard shortcut. Returns whether the key was recognized. */
  key(key: string): boolean;
  /** Restores the state encoded in a URL fragment. */
  follow?(fragment: string): void;
}

// The light or dark theme that the reader chose on the documentation site.
const appearance = location.protocol === 'file:' ? null : localStorage.getItem('vitepress-theme-appearance');
if (appearance === 'light' || appearance === 'dark') document.documentElement.style.colorScheme = appearance;

/** Tab factories by URL fragment. Each tab is created on its first visit. */
const tabFactories: Readonly<Record<string, () => Tab>> = {
  balancing: () => new BalancingTab(),
  lock: () => new LockTab(),
};
const openTabs = new Map<string, Tab>();
let tab = choose();
addEventListener('hashchange', () => (tab = choose()));

/** Shows the tab named by the URL fragment. Any other fragment opens the cluster tab. */
function choose(): Tab {
  const fragment = location.hash.slice(1);
  const name = fragment in tabFactories ? fragment : 'cluster';
  const chosen = openTabs.get(name) ?? (tabFactories[name] ?? (() => new ClusterTab()))();
  openTabs.set(name, chosen);
  chosen.follow?.(fragment);
  document.querySelector('main')!.replaceChildren(chosen.element);
  for (const link of document.querySelectorAll('.scenes a')) {
    if (link.getAttribute('href') === `#${name}`) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
  return chosen;
}

/** Caps the time per frame, so that the simulation does not jump after the page was hidden. */
const LONGEST_FRAME_MS = 100;
let before = Infinity;
function frame(now: number): void {
  tab.frame(Math.min(LONGEST_FRAME_MS, Math.max(0, now - before))); // the first frame takes no time
  before = now;
  requestAnimationFrame(frame);
}
requestAnimationFrame(frame);

/** Controls that handle key presses themselves. */
const KEYBOARD_CONTROLS = 'input:not([type=radio]), select, textarea';
addEventListener('keydown', (event) => {
  const { key, target, altKey, ctrlKey, metaKey } = event;
  if (altKey || ctrlKey || metaKey || (target as Element).matches(KEYBOARD_CONTROLS)) return;
  if (key === ' ' && (target as Element).matches('button, summary, a, input')) return;
  if (tab.key(key)) event.preventDefault();
});
