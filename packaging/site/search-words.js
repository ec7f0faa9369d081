// render.py appends this to Zensical's search worker, which finds only sections that have every word of a query as a
// prefix. So that questions in ordinary language work, this omits filler words and endings, and then, if nothing
// matches, one word at a time.
{
  const QUERY = 2;
  const RESULT = 3;
  const FILLERS = new Set("a an and are can do does for from how i in is it my need of on should the to what when where which why with".split(" "));
  const ENDING = /(?<=[a-z]{4})(?:ions?|i?e[sd]|ing|(?<!s)s|e|(?<=r)y)$/;

  /** Names such as -max-connections and rq_ready stay as they are. @param {string} word */
  const stem = (word) => (/^[a-z]+$/.test(word) ? word.replace(/(?<=([^ls]))\1(?:ed|ing)$/, "").replace(ENDING, "") : word);

  /** @param {string} input @returns {string[]} the queries to try, in order */
  const attemptsFor = (input) => {
    const typed = input.toLowerCase().split(/[\s?]+/).filter(Boolean);
    const words = typed.filter((word) => !FILLERS.has(word)).map(stem);
    const shorter = words.map((_, omitted) => words.filter((_, i) => i !== omitted));
    return [words, ...shorter, typed].filter((attempt) => attempt === typed || attempt.length).map((attempt) => attempt.join(" "));
  };

  const worker = /** @type {{ onmessage: (event: { data: any }) => void, postMessage: (message: any) => void }} */ (/** @type {unknown} */ (globalThis));
  const search = worker.onmessage;
  const reply = worker.postMessage.bind(worker);
  /** @type {object[]} */
  let remaining = [];

  worker.onmessage = ({ data: message }) => {
    remaining = message.type === QUERY ? attemptsFor(message.data.input).map((input) => ({ ...message.data, input })).map((query) => ({ ...message, data: query })) : [message];
    search({ data: remaining.shift() });
  };
  worker.postMessage = (message) => {
    if (message.type === RESULT && message.data.items.length === 0 && remaining.length > 0) search({ data: remaining.shift() });
    else reply(message);
  };
}
