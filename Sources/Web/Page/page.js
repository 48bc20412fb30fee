'use strict';
// Asks for this page again each second, and puts in what has changed.
const byId = (id) => document.getElementById(id);
const clock = new Intl.DateTimeFormat([], {weekday: 'short', hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23'});
let seen = new Date();
// The HTML of each part as it came: what is marked here differs from it.
const shown = new WeakMap();

function setTimes(root) {
  for (const time of root.querySelectorAll('time[datetime]')) time.textContent = clock.format(new Date(time.dateTime));
}

function show(fresh) {
  document.title = fresh.title;
  setTimes(fresh);
  const main = byId('main');
  const sections = [...fresh.getElementById('main').children];
  sections.forEach((section, index) => {
    const old = main.children[index];
    if (!old) return main.append(section);
    const html = section.outerHTML;
    if ((shown.get(old) || old.outerHTML) === html) return;
    shown.set(section, html);
    // What a person has opened stays open, and what has come is marked.
    const open = [...old.querySelectorAll('details')].map((one) => one.open);
    section.querySelectorAll('details').forEach((one, number) => { one.open = open[number] || false; });
    if (old.id === section.id) {
      const before = new Set([...old.querySelectorAll('.card li, #past li')].map(place));
      for (const line of section.querySelectorAll('.card li, ol > li[class=move]')) {
        if (!before.has(place(line))) line.classList.add('fresh');
      }
    }
    old.replaceWith(section);
  });
  while (main.children.length > sections.length) main.lastElementChild.remove();
}

// A line together with the node that it stands at.
function place(line) {
  const card = line.closest('.card');
  return (card ? card.querySelector('h3').textContent : '') + '\n' + line.textContent;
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
      byId('seen').textContent = clock.format(seen);
      byId('lost').hidden = false;
    }
  }
  setTimeout(refresh, document.hidden ? 10000 : 1000);
}

setTimes(document);
refresh();
