/**
 * The status page's command dialog, in which an operator runs commands on a member or one of its components ("parts").
 * The dialog has the id `steer`, and each button that opens it names its target in `data-steer`.
 */
import { element, show } from './dom.js';
import { describeResult } from './results.js';
import { sendCommand } from './source.js';
import { capitalize, escapeId, toWords } from './words.js';

/**
 * A command as the server describes it.
 *
 * @typedef {object} Command
 * @property {string} description
 * @property {Record<string, Argument>} args
 */

/** @typedef {{ type: string, description: string, optional?: boolean, choices?: string[], min?: number, max?: number, overrides?: string }} Argument */

/** @typedef {{ parts: Record<string, any>, path: string }} Target */

/** The command targets, by the key on their button. Updated on each refresh. @type {Map<string, Target>} */
const targets = new Map();

/** A command without an answer after this time is shown as unknown, until its answer arrives. */
const SLOW_MS = 10_000;

const outcomes = {
  failed: 'Not done, and nothing has changed:',
  unknown: 'The outcome is unknown. Check before you repeat the command:',
};

/**
 * Tells the dialog which commands the buttons with this name open.
 *
 * @param {string} name
 * @param {Record<string, any>} parts
 * @param {string} path
 */
export function setCommandTarget(name, parts, path) {
  targets.set(name, { parts, path });
}

/**
 * Renders a button that lists the commands of the given parts, or returns `null` if they have no commands.
 *
 * @param {string} name
 * @param {Record<string, any>} parts
 * @param {string} path - the URL of the member that owns the parts, relative to this page
 */
export function commandMenuButton(name, parts, path) {
  const hasAny = Object.values(parts).some((part) => Object.keys(part?.commands ?? {}).length > 0);
  if (!hasAny) return null;
  const key = `${path}${Object.keys(parts)}`; // the name is not unique: two clusters may have a member with one id
  setCommandTarget(key, parts, path);
  const data = { 'data-steer': name, 'data-key': key };
  return element('button', { type: 'button', ...data, 'aria-label': `Commands for ${name}` }, 'Commands');
}

/**
 * A button that opens one command of a target (see {@link setCommandTarget}), with its arguments filled in.
 *
 * @param {string} name
 * @param {string} command
 * @param {Record<string, string>} values
 */
export function commandButton(name, command, values, label = capitalize(toWords(command))) {
  const data = { 'data-steer': name, 'data-command': command, 'data-values': JSON.stringify(values) };

  return element(
    'button',
    { type: 'button', ...data, 'aria-label': [label, ...Object.values(values)].join(' ') },
    label,
  );
}

/** Installs one delegated click handler that opens the dialog for all current and future command buttons. */
export function installCommandDialog() {
  const dialog = /** @type {HTMLDialogElement} */ (document.getElementById('steer'));
  document.addEventListener('click', ({ target }) => {
    const { steer, key = steer, command, values = '{}' } = target instanceof HTMLElement ? target.dataset : {};
    const owner = targets.get(key ?? '');
    if (steer === undefined || owner === undefined) return;
    if (command === undefined) showCommandList(dialog, steer, owner);
    else {
      const given = { values: JSON.parse(values), label: /** @type {HTMLElement} */ (target).textContent ?? '' };
      showCommandForm(dialog, steer, owner, steer, command, given);
    }
    dialog.showModal();
  });
}

/**
 * Lists a target's commands in the dialog.
 *
 * @param {HTMLDialogElement} dialog
 * @param {string} name
 * @param {Target} target
 */
function showCommandList(dialog, name, target) {
  const items = Object.entries(target.parts).flatMap(([part, { commands = {} }]) =>
    Object.entries(/** @type {Record<string, Command>} */ (commands)).map(([command, definition]) => {
      const button = element('button', { type: 'button' }, capitalize(toWords(command)));
      button.addEventListener('click', () => showCommandForm(dialog, name, target, part, command));
      return element('li', {}, button, element('small', {}, definition.description));
    }),
  );
  const close = element('button', { type: 'button' }, 'Close');
  close.addEventListener('click', () => dialog.close());
  dialog.replaceChildren(
    title(`Commands for ${name}`),
    element('ul', {}, items),
    element('p', { class: 'end' }, close),
  );
}

/**
 * Shows a command's description and arguments, and runs it when the user confirms.
 *
 * @param {HTMLDialogElement} dialog
 * @param {string} name
 * @param {Target} target
 * @param {string} part
 * @param {string} command
 * @param {{ values: Record<string, string>, label: string }} [given] - set if a button has opened this command directly
 */
function showCommandForm(dialog, name, target, part, command, given) {
  const { parts, path } = target;
  const { description, args } = /** @type {Command} */ (parts[part].commands[command]);
  const actionLabel = given?.label ?? capitalize(toWords(command));
  const back = element('button', { type: 'button' }, given ? 'Close' : 'Back');
  back.addEventListener('click', () => (given ? dialog.close() : showCommandList(dialog, name, target)));
  const submit = element('button', { type: 'submit', class: 'go' }, actionLabel);
  const result = element('p', { role: 'status' });
  const report = (/** @type {string | null} */ outcome, /** @type {string} */ text, isWarning = false) => {
    if (outcome === null) delete result.dataset['outcome'];
    else result.dataset['outcome'] = outcome;
    result.classList.toggle('warning', isWarning);
    show(result, text);
  };
  const form = element(
    'form',
    {},
    Object.entries(args).map(field),
    result,
    element('p', { class: 'end' }, back, submit),
  );
  for (const input of form.querySelectorAll('input'))
    if (input.type !== 'checkbox') input.defaultValue = escapeId(given?.values[input.name] ?? '');
  const offerOverrides = setUpOverrides(form, args, submit);
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    const values = valuesOf(form, args, given?.values ?? {});
    submit.disabled = true;
    report(null, 'Running …');
    const slowText = `No answer after ${SLOW_MS / 1000} s, so the outcome is unknown. The command may still take effect.`;
    const timer = setTimeout(() => report('unknown', slowText), SLOW_MS);
    const url = `${path}commands/${part}/${encodeURIComponent(command)}`;
    const { outcome, error, result: value } = await sendCommand(url, values);
    clearTimeout(timer);
    const { text, isWarning = false } =
      outcome === 'done'
        ? describeResult(parts[part].kind, command, value, values)
        : { text: `${outcomes[outcome]} ${error?.message ?? ''}` };
    report(outcome, text, isWarning);
    offerOverrides(error?.code);
    submit.disabled = outcome === 'done';
    if (outcome === 'done') back.focus();
  });
  dialog.replaceChildren(
    title(actionLabel),
    element('p', {}, description, ' ', path !== '' && element('small', {}, `Runs on the member ${name}.`)),
    form,
  );
  const [first = submit] = /** @type {HTMLElement[]} */ ([...form.querySelectorAll('input, select')]);
  first.focus();
}

/**
 * Hides override arguments such as `force`, which skip a safety check. An override appears only after the command has
 * failed with that check's error code, and is hidden again if another input changes.
 *
 * @param {HTMLFormElement} form
 * @param {Record<string, Argument>} args
 * @param {HTMLButtonElement} submit
 * @returns {(code: string | undefined) => void} to be called with the error code of each response
 */
function setUpOverrides(form, args, submit) {
  const actionLabel = submit.textContent;
  const boxes = Object.entries(args)
    .filter(([, { overrides }]) => overrides !== undefined)
    .map(([name, { overrides }]) => ({
      overrides,
      box: /** @type {HTMLInputElement} */ (form.elements.namedItem(name)),
    }));
  const updateSubmitLabel = () => {
    const isForced = boxes.some(({ box }) => box.checked);
    submit.classList.toggle('forced', isForced);
    submit.textContent = isForced ? `${actionLabel} by force` : actionLabel;
  };
  const offer = (/** @type {string | undefined} */ code) => {
    for (const { overrides, box } of boxes) {
      box.checked = false;
      box.disabled = overrides !== code;
      box.closest('label')?.toggleAttribute('hidden', box.disabled);
    }
    updateSubmitLabel();
  };
  for (const { box } of boxes) {
    const label = /** @type {HTMLElement} */ (box.closest('label'));
    label.classList.add('override');
    submit.parentElement?.before(label); // below the error message
  }
  form.addEventListener('input', ({ target }) =>
    boxes.some(({ box }) => box === target) ? updateSubmitLabel() : offer(undefined),
  );
  offer(undefined);
  return offer;
}

/** @param {string} text */
function title(text) {
  return element('h2', { id: 'steer-title' }, text);
}

/** @param {[string, Argument]} argument */
function field([name, { type, description, optional = false, choices, min, max, overrides }]) {
  const label = element(
    'span',
    {},
    capitalize(toWords(name)),
    element('small', {}, optional && !overrides ? `${description} (optional)` : description),
  );
  if (choices !== undefined) {
    // Do not preselect one of several choices, because a stray click could then run the command on it.
    const isPreselected = !optional && choices.length === 1;
    const options = (isPreselected ? choices : ['', ...choices]).map((choice) => element('option', {}, choice));
    return element('label', {}, label, element('select', { name, required: !optional }, options));
  }
  const types = { number: 'number', boolean: 'checkbox' };
  const input = {
    name,
    type: types[/** @type {'number'} */ (type)] ?? 'text',
    min,
    max,
    step: type === 'number' ? 'any' : null,
  };
  return element('label', {}, label, element('input', { ...input, required: !optional && type !== 'boolean' }));
}

/**
 * @param {HTMLFormElement} form
 * @param {Record<string, Argument>} args
 * @param {Record<string, string>} given - the prefilled values, which an input cannot hold if they have line breaks
 */
function valuesOf(form, args, given) {
  const entries = Object.entries(args).map(([name, { type }]) => {
    const input = /** @type {HTMLInputElement} */ (form.elements.namedItem(name));
    if (input.disabled) return [name, undefined];
    if (type === 'boolean') return [name, input.checked];
    if (input.value === '') return [name, undefined];
    const text = Object.hasOwn(given, name) && input.value === input.defaultValue ? given[name] : input.value;
    return [name, type === 'number' ? Number(text) : text];
  });
  return Object.fromEntries(entries);
}
