'use strict';
// Asks for this page again each second, and puts in what has changed.
const byId = (id) => document.getElementById(id);
const fields = {weekday: 'short', hour: '2-digit', minute: '2-digit', hourCycle: 'h23'};
const clocks = {minutes: new Intl.DateTimeFormat([], fields), seconds: new Intl.DateTimeFormat([], {...fields, second: '2-digit'})};
let seen = new Date();
// The HTML of each part as it came: what is marked here differs from it.
const shown = new WeakMap();

function setTimes(root) {
  for (const time of root.querySelectorAll('time[datetime]')) time.textContent = clocks[time.className].format(new Date(time.dateTime));
}

function show(fresh) {
  document.title = fresh.title;
  setTimes(fresh);
  const main = byId('main');
  for (const old of [...main.children]) if (!fresh.getElementById(old.id)) old.remove();
  [...fresh.getElementById('main').children].forEach((section, index) => {
    const old = byId(section.id);
    shown.set(section, section.outerHTML);
    if (!old) main.insertBefore(section, main.children[index]);
    else if ((shown.get(old) || old.outerHTML) !== shown.get(section)) replace(old, section);
  });
}

// What a person has opened stays open, the focus stays where it is, and new lines are marked.
function replace(old, section) {
  const open = new Set([...old.querySelectorAll('[open] > summary')].map(identity));
  const focused = old.contains(document.activeElement) && identity(document.activeElement);
  const before = new Set([...old.querySelectorAll('.card li, .move')].map(place));
  for (const line of section.querySelectorAll('.card li, .move')) line.classList.toggle('fresh', !before.has(place(line)));
  for (const summary of section.querySelectorAll('summary')) summary.parentNode.open = open.has(identity(summary));
  old.replaceWith(section);
  [...section.querySelectorAll('a, summary, [tabindex]')].find((one) => identity(one) === focused)?.focus({preventScroll: true});
}

// What identifies a link or a summary from one version of the page to the next.
function identity(control) {
  return control.id || control.getAttribute('href') || control.parentNode.id || control.textContent;
}

// A line together with the node that it stands at.
function place(line) {
  const card = line.closest('.card');
  return (card ? card.querySelector('h4').firstChild.textContent : '') + '\n' + line.textContent;
}

async function refresh() {
  try {
    const answer = await fetch('/', {cache: 'no-cache', signal: AbortSignal.timeout(3000)});
    if (!answer.ok) throw new Error(answer.status);
    show(new DOMParser().parseFromString(await answer.text(), 'text/html'));
    seen = new Date();
    byId('lost').hidden = true;
  } catch (error) {
    if (Date.now() - seen > 2500) {
      byId('seen').textContent = clocks.seconds.format(seen);
      byId('lost').hidden = false;
    }
  }
  setTimeout(refresh, document.hidden ? 10000 : 1000);
}

setTimes(document);
refresh();
