# meshes.svg: how the costs of a host grow with the mesh, from two outputs of
# mesh_bench in one file. Lines show full meshes (the first output), points
# those with a connection limit (the second).
set terminal svg size 960,450 font "sans,12" background "white"
set output svg
set logscale xy
set xlabel "hosts"
set xtics (10, 30, 100, 300, 1000)
set xrange [8:1300]
set grid
set key left top
colours = "#33689e #9e5333 #3d8a4e #8a3d84 #8a7b3d"
phases = "form rest restart join heal"
rows(output, i) = sprintf("< awk '/^hosts/ { n++ } n == %d && $2 == \"%s\"' %s", output, word(phases, i), data)
set multiplot layout 1,2
set title "processor time of a host, ms"
plot for [i=1:5] rows(1, i) using 1:4 with linespoints pt 7 lw 2 lc rgb word(colours, i) title word(phases, i), \
    for [i=1:2] rows(2, i) using 1:4 with points pt 6 lw 2 lc rgb word(colours, i) notitle
set title "sent by a host, KB"
plot for [i=1:5] rows(1, i) using 1:8 with linespoints pt 7 lw 2 lc rgb word(colours, i) title word(phases, i), \
    for [i=1:2] rows(2, i) using 1:8 with points pt 6 lw 2 lc rgb word(colours, i) notitle
unset multiplot
