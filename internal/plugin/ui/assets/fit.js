// Chooses the size of the cells and the number of columns of groups, so that the whole fleet is on the screen.

// In pixels. The symbols are not legible below the smallest size. style.css has the same spacing of groups.
const sizes = [26, 22, 18, 16, 14, 12, 11, 10, 9, 8];
const scrollingSize = 11;
const minGroupWidth = 130;
const columnGap = 16;
const rowGap = 10;
const titleHeight = 22;

// fit returns the layout for groups with these numbers of cells. If no size fits, the map scrolls.
export function fit(counts, width, height, titleWidth) {
  const layouts = sizes.map((size) => lowest(counts, width, size, titleWidth));
  return layouts.find((layout) => layout.height <= height) ?? layouts[sizes.indexOf(scrollingSize)];
}

// lowest returns the layout with the least height for a size of cells.
function lowest(counts, width, size, titleWidth) {
  const gap = size < 11 ? 1 : 2;
  let best = { size, gap, columns: 1, height: Infinity };
  for (let columns = 1; columns <= counts.length; columns++) {
    const groupWidth = (width - (columns - 1) * columnGap) / columns;
    if (columns > 1 && groupWidth < Math.max(minGroupWidth, titleWidth)) break;
    const perLine = Math.max(Math.floor((groupWidth + gap) / (size + gap)), 1);
    let height = -rowGap;
    for (let i = 0; i < counts.length; i += columns) {
      height += rowGap + titleHeight + Math.ceil(Math.max(...counts.slice(i, i + columns)) / perLine) * (size + gap);
    }
    if (height < best.height) best = { size, gap, columns, height };
  }
  return best;
}
