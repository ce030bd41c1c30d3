// Draws random graphs and some of 40 nodes with the dashboard's code, and checks the drawings. graph_layout_test.py runs it in a page.
// Returns the first fault, or null.
async (first_seed, seeds) => {
  const {Graph} = await import("./assets/graph.js");

  // Mostly rows of nodes, with several sources, branches, joins, cycles and dead letters, in any order of creation.
  function random_graph(seed) {
    let state = Math.imul(seed, 2654435761) >>> 0;
    const below = (n) => {
      state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
      return Math.floor(state / 2 ** 32 * n);
    };
    const size = 1 + below(seed % 3 ? 9 : 40);
    const nodes = [];
    const edges = [];
    for (let id = 1; id <= size; ++id) {
      const place = below(5) === 0 ? "workers" : "here";
      const name = ["n", "combine_latest", "n", "<b>a_name_that_is_much_longer_than_any_column_can_be"][below(seed % 5 ? 3 : 4)] + id;
      const location = below(8) === 0 ? "pipeline.cpp:" + id : null;
      nodes.splice(seed % 2 ? below(id) : id, 0, {id, name, location, kind: "map", place, rate: 1, busy: 0, waits: 0, failed: 0, queued: 0});
      if (id > 1 && below(8) > 0) edges.push({from: below(4) ? id - 1 : 1 + below(id - 1), to: id, errors: below(6) === 0});
    }
    for (let more = below(2) * below(6); more > 0; --more) edges.push({from: 1 + below(size), to: 1 + below(size), errors: below(2) === 0});
    return {nodes, edges};
  }

  // 40 nodes, of which node `id` gets the elements of `inputs(id)`.
  function forty(inputs, place = () => "here") {
    const ids = Array.from({length: 40}, (_, i) => i + 1);
    return {nodes: ids.map((id) => ({id, name: "combine_latest", kind: "map", place: place(id), rate: 1, busy: 0, waits: 0, failed: 0, queued: 0})),
            edges: ids.flatMap((to) => inputs(to).filter((from) => from > 0).map((from) => ({from, to, errors: false})))};
  }
  const kForty = {
    chain: forty((id) => [id - 1]),
    "chain with workers": forty((id) => [id - 1], (id) => id % 4 < 2 ? "here" : "workers"),
    fan: forty((id) => id > 1 ? [1] : []),
    union: forty((id) => id === 40 ? Array.from({length: 39}, (_, i) => i + 1) : []),
    diamonds: forty((id) => id % 3 === 1 ? [id - 1, id - 2] : [id - (id % 3 === 2 ? 1 : 2)]),
    "chain and fan": forty((id) => [Math.min(id - 1, 20)]),
  };

  const kNear = 1.5;  // pixels
  const overlap = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > kNear && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > kNear;
  const is_in = ({x, y}, box, margin) => x > box.left - margin && x < box.right + margin && y > box.top - margin && y < box.bottom + margin;

  function fault_of({nodes, edges}, element) {
    const buttons = [...element.querySelectorAll(".node:not(.fold)")];
    if (buttons.map((one) => one.dataset.node).sort().join() !== nodes.map((one) => one.id).sort().join()) return "not each node is drawn once";
    const button = (id) => buttons.find((one) => one.dataset.node === String(id));
    for (const {id, name, location} of nodes.filter((one) => button(one.id).offsetParent)) {
      const box = button(id).parentElement.getBoundingClientRect();
      for (const [part, text] of [[".name", name], [".speed"], ...location ? [[".location", location]] : []]) {
        const range = document.createRange();
        range.selectNodeContents(button(id).querySelector(part));
        const {left, right, top, bottom, width} = range.getBoundingClientRect();
        const is_whole = width > 0 && is_in({x: left, y: top}, box, kNear) && is_in({x: right, y: bottom}, box, kNear);
        if (!is_whole || (text && range.toString() !== text)) return `${part} of ${id} is not shown as a whole`;
      }
    }
    if (element.dataset.mode === "list") return null;
    const plane = element.querySelector(".plane").getBoundingClientRect();
    if (plane.width > element.clientWidth + kNear) return "the drawing is wider than its element";
    const scale = plane.width / element.querySelector(".plane").offsetWidth;
    const boxes = [...element.querySelectorAll(".together")].map((one) => one.getBoundingClientRect());
    for (const [i, box] of boxes.entries()) {
      if (!is_in({x: box.left, y: box.top}, plane, kNear) || !is_in({x: box.right, y: box.bottom}, plane, kNear)) return "a node is outside";
      if (boxes.slice(0, i).some((other) => overlap(box, other))) return "nodes overlap";
    }
    const paths = [];
    for (const path of element.querySelectorAll(".edge")) {
      const length = path.getTotalLength();
      const points = Array.from({length: 21}, (_, i) => path.getPointAtLength(length * i / 20)).map(({x, y}) => ({x: plane.left + x * scale, y: plane.top + y * scale}));
      if (!points.every((one) => is_in(one, plane, kNear))) return "an edge is outside";
      if (points.some((one) => boxes.some((box) => is_in(one, box, -kNear)))) return "an edge crosses a node";
      paths.push({start: points[0], end: points.at(-1), errors: path.matches(".errors")});
    }
    const touches = (point, id) => is_in(point, button(id).parentElement.getBoundingClientRect(), kNear);
    const in_a_row = new Set();
    for (const {from, to, errors} of edges) {
      if (!errors && button(from).nextElementSibling === button(to)) {
        in_a_row.add(to);
        continue;
      }
      const senders = new Set(edges.filter((one) => one.errors && one.to === to).map((one) => one.from)).size;
      if (errors && senders > 1) {
        if (button(to).previousElementSibling?.textContent !== `errors of ${senders} nodes`) return `${to} does not count its senders`;
        continue;
      }
      const at = paths.findIndex((one) => one.errors === errors && touches(one.start, from) && touches(one.end, to));
      if (at < 0) return `the edge from ${from} to ${to} is missing`;
      paths.splice(at, 1);
    }
    if (paths.length > 0) return "an edge is drawn that the graph does not have";
    return element.querySelectorAll(".node + .node").length === in_a_row.size ? null : "nodes without an edge are in one row";
  }

  const graph = new Graph(() => {});
  document.body.append(graph.element);
  for (const [name, shape] of first_seed === 0 ? Object.entries(kForty) : []) {
    graph.element.style.width = "1206px";  // in a window of 1280 px
    graph.update(shape);
    graph.resize();
    const plane = graph.element.querySelector(".plane");
    const is_readable = plane.getBoundingClientRect().width === plane.offsetWidth && plane.offsetHeight <= 1000;
    const fault = fault_of(shape, graph.element) ?? (is_readable ? null : `it needs ${plane.offsetWidth} by ${plane.offsetHeight} px`);
    if (fault) return `${name}: ${fault}`;
  }
  for (let seed = first_seed; seed < first_seed + seeds; ++seed) {
    const shape = random_graph(seed);
    for (const width of [1400, 800, 390]) {
      graph.element.style.width = width + "px";
      let fault;
      try {
        graph.update(shape);
        graph.resize();
        fault = fault_of(shape, graph.element);
      } catch (error) {
        fault = error.stack;
      }
      if (fault) return `seed ${seed}, ${width} px: ${fault}: ${JSON.stringify(shape.edges)}`;
    }
  }
  graph.element.remove();
  return null;
}
